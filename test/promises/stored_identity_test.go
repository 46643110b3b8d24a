package promises

import (
	"net/http"
	"strings"
	"testing"
)

const (
	testLabel = "tests-only"

	// certificateLife lets a stored certificate outlast this test. The format has no time after 2106.
	certificateLife = "18250d"
)

// certified returns the flags of a member with a new certificate. It makes the keys that dir lacks.
func certified(t *testing.T, tr *tree, dir, name string) []string {
	authority := tr.run(t, dir, "identity", "authority.pem")
	return identityFlags(name, authority, sign(t, tr, dir, name))
}

func sign(t *testing.T, tr *tree, dir, name string) string {
	key := tr.run(t, dir, "identity", name+".pem")
	return tr.run(t, dir, "authority", "-private-key", "authority.pem", "-label", testLabel, "-for", certificateLife, name, key)
}

func identityFlags(name, authority, certificate string) []string {
	return []string{"-label", testLabel, "-identity", name + ".pem", "-certificate", certificate, "-authority", authority, "-require-identity"}
}

func writeIdentity(t *testing.T, release *tree, dir string, c *content) {
	c.Authority = release.run(t, dir, "identity", "authority.pem")
	c.Member = release.run(t, dir, "identity", "member.pem")
	writeFile(t, dir, "certificate", sign(t, release, dir, "member")+"\n")
}

// openIdentity lets the stored member join a new one, which requires a certificate of the stored authority.
func openIdentity(t *testing.T, tr *tree, dir string, c content) {
	for file, want := range map[string]string{"authority.pem": c.Authority, "member.pem": c.Member} {
		if got := tr.run(t, dir, "identity", file); got != want {
			t.Fatalf("%s has the public key %s, want %s", file, got, want)
		}
	}
	judge := tr.start(t, dir, "judge", certified(t, tr, dir, "judge")...)
	flags := identityFlags("member", c.Authority, readFile(t, dir, "certificate"))
	member := tr.start(t, dir, "member", append(flags, "-join", judge.addr, "-join-once")...)
	member.await(t, "its certificate is accepted", func() bool { return member.lists(judge) && judge.lists(member) })
}

func writeToken(t *testing.T, release *tree, dir string, c *content) {
	release.start(t, dir, "a", "-token-file", "token").leave(t)
	c.Token = strings.TrimSpace(readFile(t, dir, "token"))
}

func openToken(t *testing.T, tr *tree, dir string, c content) {
	a := tr.start(t, dir, "a", "-token-file", "token")
	for token, want := range map[string]int{c.Token: http.StatusOK, c.Token[:len(c.Token)-1]: http.StatusUnauthorized} {
		a.token = token
		if got := a.request(t, "POST /v1/agent/tags", "{}").StatusCode; got != want {
			t.Errorf("the file has the token %s, and the token %s gets the status %d, want %d", c.Token, token, got, want)
		}
	}
}
