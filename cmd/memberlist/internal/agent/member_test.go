package agent

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/status"
)

func TestConflictIsRepeatedOnlyAfterAGap(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a, in := open("a", ""), inbox{conflicts: make(chan status.Event, 1)}
		go a.eventLoop(in)
		for i, want := range []int{1, 2, 2, 3} {
			in.conflict("b", "10.0.0.2", fmt.Sprint("10.0.1.", min(i, 1)))
			time.Sleep(conflictInterval / 2)
			if got := strings.Count(a.text(), "has this name too"); got != want {
				t.Fatalf("after conflict %d:\n%s", i, a.text())
			}
		}
	})
}

func TestAdviceForAPortThatCannotBeBound(t *testing.T) {
	for err, want := range map[error]string{syscall.EMFILE: "raise the limit", syscall.EADDRINUSE: "a port of its own"} {
		if got := bindError(err); !strings.Contains(got.Error(), want) {
			t.Errorf("bindError(%v) = %q, want the advice %q", err, got, want)
		}
	}
}

func TestPortAndSealPolicyReachTheConfig(t *testing.T) {
	_, c, err := parseAgent(t, "-bind", "127.0.0.1:8000", "-key", strings.Repeat("0a", 16), "-seal", "required")
	if err != nil || c.AdvertisePort != 8000 || c.SealPolicy != memberlist.SealRequired {
		t.Errorf("%v, %+v", err, c)
	}
}

func TestConsulMembersAreSorted(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		first := open("e", "")
		for _, name := range []string{"c", "d", "a", "b"} {
			open(name, "-join "+firstAgent)
		}
		all, _ := first.serveConsulMembers(nil)
		names := ""
		for _, m := range all.([]consulMember) {
			names += m.Name
		}
		if names != "abcde" {
			t.Errorf("members in the order %q, want abcde", names)
		}
	})
}

func TestStartLineNamesTheProtection(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		_, started, _ := strings.Cut(open("a", "").text(), "started")
		if line, _, _ := strings.Cut(started, "\n"); !strings.Contains(line, "encryption off") {
			t.Errorf(`the start line is %q, want "encryption off" in it`, line)
		}
	})
}

func TestDryRunAcceptsSeedsThatMayWork(t *testing.T) {
	r := dryRun{log: slog.New(slog.DiscardHandler)}
	for _, tt := range []struct {
		found []string
		err   error
		ok    bool
	}{{[]string{firstAgent}, nil, true}, {nil, new(net.DNSError), true}, {nil, nil, false}} {
		if err := r.seedFiles("join", func(context.Context) ([]string, error) { return tt.found, tt.err }, true); (err == nil) != tt.ok {
			t.Errorf("%+v: %v", tt, err)
		}
	}
}
