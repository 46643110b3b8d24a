package memberlist_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

func TestErrorTextsThatProgramsKnow(t *testing.T) {
	leave, update := timeouts(t)
	for _, test := range []struct {
		err  error
		want string
	}{
		{memberlist.ErrNodeNameRequired, "memberlist: node names are required by configuration but one was not provided"},
		{leave, "timeout waiting for leave broadcast"},
		{update, "timeout waiting for update broadcast"},
		{memberlist.ErrNotEncrypted, "encryption is configured but remote state is not encrypted"},
		{memberlist.ErrEncryptionNotConfigured, "remote state is encrypted and encryption is not configured"},
		{unansweredPing(t, "a"), "No response from node a"},
		{&memberlist.RemoteError{Text: "boo"}, "remote error: boo"},
		{&memberlist.VersionError{Node: "a", Version: 7, Min: 1, Max: 5}, "Node 'a' protocol version (7) is incompatible: [1, 5]"},
		{&memberlist.VersionError{Node: "a", Version: 7, Min: 1, Max: 5, Delegate: true}, "Node 'a' delegate protocol version (7) is incompatible: [1, 5]"},
		{rejectedMerge(t, errors.New("not you")), "merge rejected: not you"},
		{&memberlist.JoinError{Failures: []memberlist.JoinFailure{
			{Address: "127.0.0.1:7946", Err: errors.New("refused")},
		}}, "1 error occurred:\n\t* failed to join 127.0.0.1:7946: refused\n\n"},
		{&memberlist.JoinError{Failures: []memberlist.JoinFailure{
			{Address: "127.0.0.1:7946", Err: errors.New("refused")},
			{Address: "seed", Unresolved: true, Err: errors.New("no such host")},
		}}, "2 errors occurred:\n\t* failed to join 127.0.0.1:7946: refused\n\t* failed to resolve seed: no such host\n\n"},
		{&memberlist.JoinError{}, "0 errors occurred:\n\n"},
	} {
		if got := test.err.Error(); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}

func TestTimeoutsMatch(t *testing.T) {
	leave, update := timeouts(t)
	for _, err := range []error{leave, update, memberlist.ErrTimeout, fmt.Errorf("leave: %w", leave)} {
		if !errors.Is(err, memberlist.ErrTimeout) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v does not match", err)
		}
		var timeout interface{ Timeout() bool }
		if !errors.As(err, &timeout) || !timeout.Timeout() {
			t.Errorf("%v is not a timeout in the way of package net", err)
		}
		if errors.Is(err, memberlist.ErrShutdown) || errors.Is(err, context.Canceled) {
			t.Errorf("%v matches too much", err)
		}
	}
	if errors.Is(memberlist.ErrShutdown, memberlist.ErrTimeout) || errors.Is(leave, update) {
		t.Error("different errors match")
	}
}

func TestNoPingResponseErrorIsAComparableValue(t *testing.T) {
	err := fmt.Errorf("ping: %w", error(unansweredPing(t, "a")))
	var np memberlist.NoPingResponseError
	if !errors.As(err, &np) || np != unansweredPing(t, "a") {
		t.Errorf("got %+v", np)
	}
	if !errors.Is(err, memberlist.ErrTimeout) || errors.Is(err, context.DeadlineExceeded) {
		t.Error("the error must match ErrTimeout and not context.DeadlineExceeded")
	}
}

func TestJoinErrorUnwrapsToEveryCause(t *testing.T) {
	refusal := errors.New("not you")
	err := error(&memberlist.JoinError{Failures: []memberlist.JoinFailure{
		{Address: "a:1", Err: &memberlist.RemoteError{Text: "boo"}},
		{Address: "b:1", Err: rejectedMerge(t, refusal)},
		{Address: "c:1", Err: &memberlist.VersionError{Node: "c"}},
		{Address: "d:1", Err: memberlist.ErrDecrypt},
	}})
	for _, target := range []error{memberlist.ErrMergeRejected, refusal, memberlist.ErrDecrypt} {
		if !errors.Is(err, target) {
			t.Errorf("%v not found", target)
		}
	}
	var (
		remote  *memberlist.RemoteError
		version *memberlist.VersionError
		failure *memberlist.JoinFailure
		join    *memberlist.JoinError
	)
	if !errors.As(err, &remote) || !errors.As(err, &version) || !errors.As(err, &join) {
		t.Error("typed cause not found")
	}
	if !errors.As(err, &failure) || failure.Address != "a:1" {
		t.Errorf("first failure: %+v", failure)
	}
	if errors.Is(err, memberlist.ErrShutdown) {
		t.Error("the error matches ErrShutdown, which is none of its causes")
	}
	if !strings.Contains(err.Error(), "not you") {
		t.Error("the text of the MergeDelegate is missing")
	}
}

// The texts were recorded from hashicorp/memberlist v0.7.0.
func TestTextsOfCreateThatProgramsCompare(t *testing.T) {
	label := strings.Repeat("l", 256)
	for want, change := range map[string]func(*memberlist.Config){
		"key size must be 16, 24 or 32 bytes":                                            func(c *memberlist.Config) { c.SecretKey = []byte("x") },
		`could not use "` + label + `" as a label: too long`:                             func(c *memberlist.Config) { c.Label = label },
		`failed to get final advertise address: failed to parse advertise address "x y"`: func(c *memberlist.Config) { c.AdvertiseAddr = "x y" },
	} {
		c := memberlist.DefaultLANConfig()
		c.Name = "a"
		change(c)
		if err := c.Validate(); fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// v0.7.0 returns the error of the system. Programs look for it, and then send over a stream.
func TestPacketThatIsTooLargeHasTheErrorOfTheSystem(t *testing.T) {
	c := memberlist.DefaultLANConfig()
	c.Name, c.BindAddr, c.BindPort, c.EnableCompression, c.LogOutput = "a", "127.0.0.1", 0, false, io.Discard
	m := nodetest.Start(t, c)
	err := m.SendBestEffort(m.LocalNode(), make([]byte, 70_000))
	if !errors.Is(err, memberlist.ErrMessageTooLarge) || !errors.Is(err, syscall.EMSGSIZE) || !strings.HasSuffix(err.Error(), "message too long") {
		t.Errorf("got %v", err)
	}
}

// timeouts returns the errors of a Leave and of an UpdateNode that have run out of time.
func timeouts(t *testing.T) (leave, update error) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := nodetest.TapConfig("a")
		c.GossipInterval = time.Second
		m := nodetest.Start(t, c)
		nodetest.Befriend(m)
		update = m.UpdateNode(time.Nanosecond)
		leave = m.Leave(time.Nanosecond)
	})
	if leave == nil || update == nil {
		t.Fatalf("Leave = %v, UpdateNode = %v", leave, update)
	}
	return leave, update
}

// unansweredPing returns the error of a Ping that the named node does not answer.
func unansweredPing(t *testing.T, name string) (silence memberlist.NoPingResponseError) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := nodetest.TapConfig("self")
		if _, err := nodetest.Start(t, c).Ping(name, nodetest.FriendAddr); !errors.As(err, &silence) {
			t.Fatalf("Ping = %v", err)
		}
	})
	return silence
}

// rejectedMerge returns the cause of a Join that the MergeDelegate ends with refusal.
func rejectedMerge(t *testing.T, refusal error) (cause error) {
	synctest.Test(t, func(t *testing.T) {
		c, tap := nodetest.TapConfig("self")
		c.Merge = &nodetest.UserDelegate{Refuse: func(string) error { return refusal }}
		tap.Dialed = nodetest.AnswerWith(nodetest.StateOf(nodetest.Friend).Append(wire.PushPullHeader{Nodes: 1}.Append(nil)))
		var failure *memberlist.JoinFailure
		if _, err := nodetest.Start(t, c).Join([]string{"127.0.0.1:1"}); !errors.As(err, &failure) {
			t.Fatalf("Join = %v", err)
		}
		cause = failure.Err
	})
	return cause
}
