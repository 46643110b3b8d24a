package nodetest

import (
	"errors"
	"strings"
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
		if _, err := a.Join([]string{b.LocalNode().Address()}); err != nil {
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
			if own := a.LocalNode().Meta; string(own) != step.want {
				t.Fatalf("a has %q, want %q", own, step.want)
			}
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
		d.SetMeta("")
		cleared := a.SetMeta(t.Context(), nil)
		d.SetMeta("given")
		if err := errors.Join(cleared, a.UpdateNode(0)); err != nil || string(a.LocalNode().Meta) != "given" {
			t.Errorf("after SetMeta has cleared the metadata: %v, and %q", err, a.LocalNode().Meta)
		}
	})
}

// vetoes refuses the metadata "bad", and takes a second to accept "slow".
type vetoes struct{}

func (vetoes) NotifyAlive(n *memberlist.Node) error {
	switch string(n.Meta) {
	case "bad":
		return errors.New("refused")
	case "slow":
		time.Sleep(time.Second)
	}
	return nil
}

func TestOvertakenUpdatesChangeNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := MockConfig(new(memberlist.MockNetwork), "a")
		c.Alive, c.Meta = vetoes{}, []byte("slow")
		a := Start(t, c)
		result := make(chan error)
		go func() { result <- a.UpdateNode(0) }()
		synctest.Wait()
		set, refusal := a.SetMeta(t.Context(), []byte("new")), a.SetMeta(t.Context(), []byte("bad"))
		if err := errors.Join(set, <-result, a.UpdateNode(0)); err != nil || refusal == nil || string(a.LocalNode().Meta) != "new" {
			t.Errorf("%v, %v, and the metadata is %q", err, refusal, a.LocalNode().Meta)
		}
		go func() { result <- a.SetMeta(t.Context(), []byte("slow")) }()
		synctest.Wait()
		a.Leave(0)
		if err := <-result; !errors.Is(err, memberlist.ErrLeft) {
			t.Errorf("after Leave: %v", err)
		}
	})
}

func TestMemberDoesNotWaitForACallbackAboutAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := startWith(t, func(*memberlist.Node) { time.Sleep(time.Second / 2) })
		Feed(a, Alive(CrowdMember(0, 1)))
		synctest.Wait()
		began := time.Now()
		if _, ok := a.Member("a"); !ok || time.Since(began) > 0 {
			t.Errorf("%v after %v", ok, time.Since(began))
		}
		time.Sleep(time.Second)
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
