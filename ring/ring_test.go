package ring

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

// nodes has one node for each letter. A capital one is suspect.
func nodes(letters string) (all []*memberlist.Node) {
	for _, name := range strings.Split(letters, "") {
		n := &memberlist.Node{Name: name}
		if name != strings.ToLower(name) {
			n.State = memberlist.StateSuspect
		}
		all = append(all, n)
	}
	return all
}

func letters(all []*memberlist.Node) (s string) {
	for _, n := range all {
		s += n.Name
	}
	return s
}

// Module view has the same values in its test of this name.
func TestOwnersNeverChange(t *testing.T) {
	s := NewSnapshot(nodes("hgfedcba"))
	for key, want := range map[string]string{"jobs": "faebdcgh", "ключ": "bhgfadce"} {
		if got := letters(s.Owners(key, 99)); got != want || letters(s.Owners(key, 2)) != want[:2] || s.Owner(key).Name != want[:1] {
			t.Errorf("%s: %s, and the owner is %v; want %s", key, got, s.Owner(key), want)
		}
	}
	if empty := NewSnapshot(nil); empty.Owner("a") != nil || empty.Owners("a", 1) != nil || s.Owners("a", -1) != nil {
		t.Error("owners from nowhere")
	}
}

func TestWhoTakesKeys(t *testing.T) {
	notABC := func(n *memberlist.Node) bool { return !strings.Contains("abc", n.Name) }
	for _, tc := range []struct {
		Options
		members, want string
	}{
		{Options{}, "abC", "ab"},
		{Options{}, "abCD", "ab"},
		{Options{}, "aBC", "aBC"},
		{Options{KeepSuspects: true}, "abC", "abC"},
		{Options{Filter: notABC}, "abcdEF", "d"},
		{Options{Filter: notABC}, "abcD", "D"},
		{Options{Filter: notABC}, "abc", ""},
	} {
		if got := letters(tc.choose(nodes(tc.members))); got != tc.want {
			t.Errorf("of the members %q, %q take keys, want %q; options: %+v", tc.members, got, tc.want, tc.Options)
		}
	}
}

func TestTagsOfSerfChooseTheOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterOf(t, 0, func(list *memberlist.Config) (*serf.Serf, error) {
			conf := serf.DefaultConfig()
			conf.NodeName, conf.LogOutput, conf.MemberlistConfig = list.Name, io.Discard, list
			return serf.Create(conf)
		})
		all := []*serf.Serf{c.Add("a"), c.Add("b")}
		r := New(all[0].Memberlist(), Options{Filter: func(n *memberlist.Node) bool { return serf.TagsOf(n)["warm"] != "" }})
		steps := []func() error{
			func() error { return all[1].SetTags(map[string]string{"warm": "yes"}) },
			func() error { return all[0].SetTags(map[string]string{"warm": "yes"}) },
			all[1].Leave,
			all[0].Shutdown,
		}
		var seen []string
		for s, err := range r.Changes(t.Context()) {
			if err == memberlist.ErrShutdown {
				break
			}
			check(t, steps[len(seen)]())
			seen = append(seen, letters(s.Members()))
		}
		if got := fmt.Sprintf("%q", seen); got != `["" "b" "ab" "a"]` {
			t.Errorf(`members of the ring after each change = %s, want ["" "b" "ab" "a"]`, got)
		}
		if n := testing.AllocsPerRun(10, func() { r.Owner("key") }); n > 0 || r.Owner("key").Name != "a" {
			t.Errorf("after Shutdown the owner is %v, with %v allocations", r.Owner("key"), n)
		}
	})
}

func TestChangesEndWithTheirContextOrWithClose(t *testing.T) {
	run(t, 1, Options{}, func(c *cluster) {
		ctx, cancel := context.WithTimeout(c.Context(), time.Second)
		defer cancel()
		time.AfterFunc(time.Minute, c.rings[0].Close)
		var errs []error
		for _, ctx := range []context.Context{ctx, c.Context()} {
			for _, err := range c.rings[0].Changes(ctx) {
				errs = append(errs, err)
			}
		}
		if len(errs) != 4 || errs[1] != context.DeadlineExceeded || errs[3] != memberlist.ErrShutdown {
			c.Error(errs)
		}
	})
}
