package main

import (
	"log"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/seeds"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func TestArgumentsAndProbesOfTheManifest(t *testing.T) {
	manifest, keys := string(must(os.ReadFile("kubernetes.yaml"))), filepath.Join(t.TempDir(), "keys")
	must(0, os.WriteFile(keys, []byte(strings.Repeat("ab", 32)), 0o600))
	pod := strings.NewReplacer("$(POD_NAME)", "shop-1", "$(POD_IP)", "127.0.0.1", "$(NAMESPACE)", "test", "shop-gossip", "", "/etc/shop/keys", keys)
	args := []string{"-port=0", "-http=0"}
	for _, m := range regexp.MustCompile(` - (-\S+)`).FindAllStringSubmatch(manifest, -1) {
		args = append(args, pod.Replace(m[1]))
	}
	conf, join, httpAddr := parse(args)
	r := must(start(t.Context(), conf, join, must(net.Listen("tcp", httpAddr)), http.DefaultTransport))
	defer r.stop()
	if name := r.list.LocalNode().Name; name != "shop-1" {
		t.Errorf("the replica is called %s", name)
	}
	check := func(probe string, want int) {
		t.Helper()
		path := regexp.MustCompile(probe + `Probe:\s+httpGet: {path: (\S+),`).FindStringSubmatch(manifest)[1]
		if got, body := request(http.DefaultClient, r, "GET", path, ""); got != want {
			t.Errorf("%s: status %d, want %d: %s", probe, got, want, body)
		}
	}
	testkit.Await(t, "the seeds were read", time.Millisecond, time.Minute, func() (any, bool) { return nil, seeds.Ready(r.list) == nil })
	check("readiness", http.StatusOK)
	must(0, r.list.Leave(time.Minute))
	check("readiness", http.StatusServiceUnavailable)
	check("liveness", http.StatusOK)
}
