package nodetest

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestMetadataNeedsNoDelegate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := new(memberlist.MockNetwork)
		c := MockConfig(network, "a")
		c.Meta = []byte("first")
		a, b := Start(t, c), Start(t, MockConfig(network, "b"))
		c.Meta[0] = 'x' // Create has copied it
		if _, err := b.Join([]string{a.LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
		second := []byte("second")
		for _, step := range []struct {
			do   func() error
			err  error
			want string
		}{
			{func() error { return a.UpdateNode(0) }, nil, "first"},
			{func() error { defer clear(second); return a.SetMeta(t.Context(), second) }, nil, "second"},
			{func() error { return a.SetMeta(t.Context(), make([]byte, 513)) }, memberlist.ErrMetaTooLarge, "second"},
			{func() error { return a.UpdateNode(0) }, nil, "second"},
			{func() error { return a.SetMeta(t.Context(), []byte(strings.Repeat("x", 512))) }, nil, strings.Repeat("x", 512)},
			{func() error { return a.SetMeta(t.Context(), nil) }, nil, ""},
			{func() error { return a.UpdateNode(0) }, nil, ""},
		} {
			err := step.do()
			if n, _ := b.Member("a"); !errors.Is(err, step.err) || string(n.Meta) != step.want {
				t.Fatalf("%v and %q, want %v and %q", err, n.Meta, step.err, step.want)
			}
		}
	})
}

func TestMetadataHasOneSource(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, d := MockConfig(new(memberlist.MockNetwork), "a"), new(UserDelegate)
		c.Delegate, c.Meta = d, make([]byte, 513)
		if _, err := memberlist.Create(c); !errors.Is(err, memberlist.ErrMetaTooLarge) {
			t.Errorf("513 bytes: %v", err)
		}
		c.Meta = []byte("set")
		d.SetMeta("given")
		if _, err := memberlist.Create(c); err == nil {
			t.Fatal("Create takes both")
		}
		d.SetMeta("")
		a := Start(t, c)
		d.SetMeta("given")
		for _, err := range []error{a.UpdateNode(0), a.SetMeta(t.Context(), []byte("new")), a.SetMeta(t.Context(), nil)} {
			if err == nil || string(a.LocalNode().Meta) != "set" {
				t.Errorf("%v, and the metadata is %q", err, a.LocalNode().Meta)
			}
		}
	})
}

type refusesMeta string

func (r refusesMeta) NotifyAlive(n *memberlist.Node) error {
	if string(n.Meta) == string(r) {
		return errors.New("refused")
	}
	return nil
}

func TestUpdateNodeNeverBringsOlderOrRefusedMetadataBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := MockConfig(new(memberlist.MockNetwork), "a")
		c.Alive = refusesMeta("bad")
		a := Start(t, c)
		for i := range 100 {
			var both sync.WaitGroup
			both.Go(func() { a.UpdateNode(0) })
			both.Go(func() { a.SetMeta(t.Context(), fmt.Append(nil, i)) })
			both.Wait()
			refusal, err := a.SetMeta(t.Context(), []byte("bad")), a.UpdateNode(0)
			if got := string(a.LocalNode().Meta); refusal == nil || err != nil || got != fmt.Sprint(i) {
				t.Fatalf("round %d: %q, %v, %v", i, got, refusal, err)
			}
		}
	})
}

func TestMemberAgreesWithMembers(t *testing.T) {
	for _, wait := range []time.Duration{0, -1, time.Hour} {
		for _, callbackTakes := range []time.Duration{0, 300 * time.Millisecond, 3 * time.Second} {
			synctest.Test(t, func(t *testing.T) {
				var a *memberlist.Memberlist
				name := string(CrowdMember(0, 1).Node)
				compare := func(where string) {
					n, ok := a.Member(name)
					if want := Find(a, name); n != want || ok != (want != nil) {
						t.Errorf("MembersWait %v, callback of %v, %s: %#v and %v, want %#v", wait, callbackTakes, where, n, ok, want)
					}
				}
				a = startWith(t, func(*memberlist.Node) {
					compare("inside")
					time.Sleep(callbackTakes)
				})
				ConfigOf(a).MembersWait = wait
				updated := CrowdMember(0, 2)
				updated.Meta = []byte("new")
				left := &swim.Message{Type: wire.TypeDead, Dead: wire.Dead{Node: updated.Node, From: updated.Node, Incarnation: 2}}
				for _, message := range []*swim.Message{Alive(CrowdMember(0, 1)), Alive(updated), left} {
					Feed(a, message)
					for range 50 {
						synctest.Wait()
						compare("outside")
						time.Sleep(time.Second / 10)
					}
				}
				if _, ok := a.Member(name); ok {
					t.Error("the member has not left")
				}
			})
		}
	}
}

func TestSuspectSeenThroughMemberReturnsWithAnEvent(t *testing.T) {
	for _, hide := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			events := 0
			a := startWith(t, func(*memberlist.Node) { events++ })
			ConfigOf(a).HideSuspicions = hide
			b := CrowdMember(0, 1)
			Feed(a, Alive(b), &swim.Message{Type: wire.TypeSuspect, Suspect: wire.Suspect{Node: b.Node, From: []byte("c"), Incarnation: 1}})
			synctest.Wait()
			n, _ := a.Member(string(b.Node))
			Feed(a, Alive(CrowdMember(0, 2)))
			synctest.Wait()
			if sees := n.State == memberlist.StateSuspect; sees == hide || (events == 2) != sees {
				t.Errorf("HideSuspicions %v: state %v, %d events", hide, n.State, events)
			}
		})
	}
}

func TestMemberAllocatesNothing(t *testing.T) {
	a := Start(t, MockConfig(new(memberlist.MockNetwork), "a"))
	if n := testing.AllocsPerRun(100, func() { a.Member("a") }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
