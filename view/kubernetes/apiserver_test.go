package kubernetes

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/view"
)

var apiserver = flag.Bool("apiserver", false, "run TestRealAPIServer, which needs etcd, kube-apiserver and kubectl")

// controlPlane is etcd and kube-apiserver on loopback. It has no controller and no kubelet, so the test plays their parts.
type controlPlane struct {
	*testing.T
	dir, url string
}

func freePort(t *testing.T) int {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port
}

func startControlPlane(t *testing.T) *controlPlane {
	port := freePort(t)
	c := &controlPlane{t, t.TempDir(), fmt.Sprint("https://127.0.0.1:", port)}
	etcd := fmt.Sprint("http://127.0.0.1:", freePort(t))
	c.daemon("etcd", "--data-dir=etcd", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd, fmt.Sprint("--listen-peer-urls=http://127.0.0.1:", freePort(t)))
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	check(t, err)
	write(t, c.dir, "key", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})))
	write(t, c.dir, "users", "admin,admin,admin,system:masters\n")
	c.daemon("kube-apiserver", "--etcd-servers="+etcd, "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		fmt.Sprint("--secure-port=", port), "--cert-dir=.", "--authorization-mode=RBAC", "--token-auth-file=users",
		"--service-account-issuer="+c.url, "--service-account-key-file=key", "--service-account-signing-key-file=key")
	c.await("the API server", func() bool { return c.command("get", "--raw=/readyz").Run() == nil })
	return c
}

func (c *controlPlane) daemon(program string, args ...string) {
	var log strings.Builder
	cmd := exec.CommandContext(c.Context(), program, args...)
	cmd.Dir, cmd.Stderr = c.dir, &log
	check(c.T, cmd.Start())
	c.Cleanup(func() {
		cmd.Wait()
		if c.Failed() {
			c.Logf("%s: %s", program, log.String()[max(0, log.Len()-2000):])
		}
	})
}

func (c *controlPlane) command(args ...string) *exec.Cmd {
	return exec.Command("kubectl", append([]string{"--kubeconfig=" + os.DevNull, "--cache-dir=" + c.dir, "--server=" + c.url, "--token=admin",
		"--certificate-authority=" + filepath.Join(c.dir, "apiserver.crt"), "--namespace=shop"}, args...)...)
}

func (c *controlPlane) kubectl(args ...string) string {
	out, err := c.command(args...).CombinedOutput()
	c.Helper()
	if err != nil {
		c.Fatalf("kubectl %q: %v\n%s", args, err, out)
	}
	return string(out)
}

// await has a limit that only ends a test that would hang.
func (c *controlPlane) await(what string, done func() bool) {
	c.Helper()
	began := time.Now()
	for ; !done(); time.Sleep(200 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			c.Fatal("timed out waiting for ", what)
		}
	}
	c.Logf("%s: after %.1f s", what, time.Since(began).Seconds())
}

func (c *controlPlane) addPod(name, app, node, status string) {
	c.kubectl("run", name, "--image=none", "--labels=app="+app, fmt.Sprintf(`--overrides={"spec": {"serviceAccountName": "worker", "nodeName": %q}}`, node))
	c.kubectl("patch", "pod", name, "--subresource=status", `--patch={"status": `+status+`}`)
}

func TestRealAPIServer(t *testing.T) {
	if !*apiserver {
		t.Skip("needs -apiserver: make kubernetes")
	}
	c := startControlPlane(t)
	c.kubectl("create", "namespace", "shop")
	c.kubectl("apply", "--validate=strict", "-f", "../../deploy/kubernetes-view.yml")
	write(t, c.dir, "namespace", "shop")
	write(t, c.dir, "token", c.kubectl("create", "token", "worker"))
	check(t, os.Link(filepath.Join(c.dir, "apiserver.crt"), filepath.Join(c.dir, "ca.crt")))
	roster, err := Roster(Config{Selector: "app=worker", Server: c.url, AccountDir: c.dir})
	check(t, err)

	const running = `{"phase": "Running"}`
	c.addPod("other-app", "other", "n", running)
	c.addPod("evicted", "worker", "n", `{"phase": "Failed"}`)
	c.addPod("no-node", "worker", "", `{"conditions": [{"type": "PodScheduled", "status": "False"}]}`)
	var lists []*memberlist.Memberlist
	var last *view.Group
	for _, name := range []string{"a", "b", "c"} {
		c.addPod(name, "worker", "n", running)
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = name, "127.0.0.1", 0, io.Discard
		list, err := memberlist.Create(conf)
		check(t, err)
		defer list.Shutdown()
		lists = append(lists, list)
		_, err = list.Join([]string{lists[0].LocalNode().Address()})
		check(t, err)
		last, err = view.Start(list, view.Config{Roster: roster, Slog: slog.New(slog.DiscardHandler)})
		check(t, err)
		defer last.Shutdown()
	}
	c.await("a group of three", func() bool { return last.Status().Spare == 1 && last.Status().LeaseLeft > 0 })
	before := last.View()

	lists[0].Shutdown()
	lists[1].Shutdown()
	c.kubectl("delete", "pod", "a", "--wait=false") // stays terminating, as on a node that is cut off
	c.kubectl("patch", "pod", "b", "--subresource=status", `--patch={"status": {"phase": "Unknown"}}`)
	if names, err := roster(t.Context()); !slices.Equal(names, []string{"a", "b", "c"}) {
		t.Fatalf("%q, %v", names, err)
	}
	c.await("the names of both in the status", func() bool { return slices.Equal(last.Status().WaitsFor, []string{"a", "b"}) })

	c.kubectl("delete", "pod", "a", "b", "--force", "--grace-period=0")
	c.await("the recovery", func() bool { token, leads := last.Owns(view.Leadership); return leads && token > before.Token() })

	c.kubectl("delete", "rolebinding", "worker")
	c.await("an error without the Role", func() bool {
		_, err := roster(t.Context())
		return err != nil && strings.Contains(err.Error(), `cannot list resource "pods"`)
	})
}
