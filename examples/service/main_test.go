package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func get(r *replica, path string) (status int, body string) {
	resp := must(http.Get("http://" + string(r.list.LocalNode().Meta) + path))
	defer resp.Body.Close()
	return resp.StatusCode, string(must(io.ReadAll(resp.Body)))
}

// The session of docs/guide.md, on free ports.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	a := must(start(ctx, parse(strings.Fields("-name a -port 0 -http 0"))))
	defer a.stop()
	_, events := a.list.Subscribe(ctx)
	b := must(start(ctx, parse(strings.Fields("-name b -port 0 -http 0 -join "+a.list.LocalNode().Address()))))
	for members, events := b.list.Subscribe(ctx); len(members) < 2; members = b.list.Members() {
		for event, err := range events {
			must(event, err)
			break
		}
	}
	for event, err := range events {
		fmt.Println(must(event, err))
		for _, key := range []string{"apples", "pears"} {
			_, body := get(a, "/owner/"+key)
			fmt.Println(key, strings.Fields(body)[0])
		}
		if a.list.NumMembers() == 1 {
			break
		}
		must(0, b.stop())
	}
	// Output:
	// join b
	// apples a
	// pears b
	// leave b
	// apples a
	// pears a
}

func TestArgumentsAndProbesOfTheManifest(t *testing.T) {
	manifest, keys := string(must(os.ReadFile("kubernetes.yaml"))), filepath.Join(t.TempDir(), "keys")
	must(0, os.WriteFile(keys, []byte(strings.Repeat("ab", 32)), 0o600))
	pod := strings.NewReplacer("$(POD_NAME)", "shop-1", "$(POD_IP)", "127.0.0.1", "$(NAMESPACE)", "test", "shop-gossip", "", "/etc/shop/keys", keys)
	args := []string{"-port=0", "-http=0"}
	for _, m := range regexp.MustCompile(` - (-\S+)`).FindAllStringSubmatch(manifest, -1) {
		args = append(args, pod.Replace(m[1]))
	}
	r := must(start(t.Context(), parse(args)))
	defer r.stop()
	if name := r.list.LocalNode().Name; name != "shop-1" {
		t.Errorf("the replica is called %s", name)
	}
	check := func(probe string, want int) {
		t.Helper()
		path := regexp.MustCompile(probe + `Probe:\s+httpGet: {path: (\S+),`).FindStringSubmatch(manifest)[1]
		if got, body := get(r, path); got != want {
			t.Errorf("%s: status %d, want %d: %s", probe, got, want, body)
		}
	}
	check("readiness", http.StatusOK)
	must(0, r.list.Leave(time.Minute))
	check("readiness", http.StatusServiceUnavailable)
	check("liveness", http.StatusOK)
}
