package compat

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	memberlist "github.com/swimguard/memberlist"
)

// Nodes of this library read their keys from files at intervals. On nodes of the incumbent, the
// test calls the Keyring.
func TestReadiness(t *testing.T) {
	bubble(t, func(t *testing.T) {
		dir, former, fresh := t.TempDir(), key16, key32
		formerID, _ := memberlist.IDOfKey(former)
		freshID, _ := memberlist.IDOfKey(fresh)
		write := func(name string, keys ...[]byte) (err error) {
			var text string
			for _, key := range keys {
				text += base64.StdEncoding.EncodeToString(key) + "\n"
			}
			path := filepath.Join(dir, name)
			if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
				return err
			}
			return os.Rename(path+".new", path)
		}
		behind := []string{"ours-1", "ours-4", "theirs-0", "theirs-3"}
		c := newCluster(t, newMemory(), mode{configure: func(s *setup, _ bool) {
			encrypted(2, former, fresh)(s, false)
			if slices.Contains(behind, s.name) {
				s.keys = s.keys[:1]
			}
			s.keyFile = filepath.Join(dir, s.name)
			write(s.name, s.keys...)
		}}, fakePace, proportion{5, 5, ours})
		defer c.close()
		c.start()
		for _, n := range c.nodes[1:] {
			if err := n.join(c.nodes[0].addr()); err != nil {
				t.Fatal(err)
			}
		}
		c.eventually(3*c.unit, "join", agree(c.nodes))
		start := c.marks()
		ask := func(mayUse, mayRemove bool) *memberlist.Readiness {
			t.Helper()
			r, err := c.nodes[0].(*ourNode).list.Readiness(t.Context())
			if err != nil || len(r.Silent)+len(r.Lost) > 0 || r.MayUse(freshID) != mayUse || r.MayRemove(formerID) != mayRemove {
				t.Fatalf("Readiness = %+v, %v", r, err)
			}
			return r
		}
		if r := ask(false, false); !slices.Equal(r.Keys[1].Missing, behind) || len(r.Keys[0].Missing) > 0 || len(r.Keys[0].Using) != 10 {
			t.Errorf("Readiness = %+v, want %v without the new key", r, behind)
		}
		for n, since := range start {
			if logged := len(n.book().logSince(since, "could decrypt")) > 0; logged != slices.Contains(behind, n.name()) {
				t.Errorf("%s has logged pings that it cannot decrypt: %v", n.name(), logged)
			}
		}

		c.wait(6 * time.Minute) // this library does not repeat a log line sooner
		rotation, users := c.marks(), c.talk()
		deploy := func(k kind, change func(node) error) {
			for _, n := range c.of(k) {
				if err := change(n); err != nil {
					t.Fatal(err)
				}
			}
			c.wait(map[kind]time.Duration{ours: 61 * time.Second, theirs: time.Second}[k])
		}
		deploy(ours, func(n node) error { return write(n.name(), former, fresh) })
		deploy(theirs, func(n node) error { return n.addKey(fresh) })
		ask(true, false)
		deploy(ours, func(n node) error { return write(n.name(), fresh, former) })
		if r := ask(true, false); fmt.Sprint(r.Keys[1].Using) != "[theirs-0 theirs-1 theirs-2 theirs-3 theirs-4]" {
			t.Errorf("the old key is used by %v", r.Keys[1].Using)
		}
		deploy(theirs, func(n node) error { return n.useKey(fresh) })
		ask(true, true)
		deploy(ours, func(n node) error { return write(n.name(), fresh) })
		deploy(theirs, func(n node) error { return n.removeKey(former) })
		if r := ask(true, true); len(r.Keys) != 1 || len(r.Keys[0].Using) != 10 {
			t.Errorf("at the end: %+v", r)
		}
		t.Logf("%d reliable messages, none lost", users.end())
		for n, since := range rotation {
			if lines := n.book().logSince(since, "ecrypt"); len(lines) > 0 {
				t.Errorf("%s: %q", n.name(), lines)
			}
		}
		if why := c.nobodyLeft(start); why != "" {
			t.Error(why)
		}
	})
}
