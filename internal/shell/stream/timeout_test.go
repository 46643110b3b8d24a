package stream_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestTimeoutNamesItsCauseAndTheSetting(t *testing.T) {
	const tooLarge = "too large for TCPTimeout (2.0s)"
	large := make([]byte, mib) // needs 4 s
	slowly := func(string) { time.Sleep(3 * time.Second) }
	for name, test := range map[string]struct {
		joiner, seed   *nodetest.BulkUser
		inError, inLog string
	}{
		"large state of the seed":   {new(nodetest.BulkUser), &nodetest.BulkUser{State: large}, tooLarge, tooLarge},
		"large state of the joiner": {&nodetest.BulkUser{State: large}, new(nodetest.BulkUser), tooLarge, tooLarge},
		"slow LocalState after a large request": {
			&nodetest.BulkUser{State: large[:300<<10]}, &nodetest.BulkUser{Before: slowly},
			"or its LocalState too slow", "LocalState took 3.0s",
		},
		"slow LocalState of the seed": {
			new(nodetest.BulkUser), &nodetest.BulkUser{Before: slowly},
			"no answer within TCPTimeout (2.0s); the other node may be frozen, or its LocalState too slow",
			"LocalState took 3.0s, but TCPTimeout is 2.0s",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Bandwidth: mib / 4}})
				defer network.Close()
				start := func(u *nodetest.BulkUser, name string) *memberlist.Memberlist {
					c := u.Config(network, name)
					c.TCPTimeout = 2 * time.Second
					c.HealInterval = -1
					return nodetest.Start(t, c)
				}
				_, err := start(test.joiner, "joiner").Join([]string{nodetest.Address(start(test.seed, "seed"))})
				if !strings.Contains(fmt.Sprint(err), test.inError) || errors.Is(err, memberlist.ErrLabelMismatch) {
					t.Errorf("Join returned %v, want %q and no word of labels", err, test.inError)
				}
				time.Sleep(5 * time.Second)
				if log := test.seed.Log.Text(); !strings.Contains(log, test.inLog) || strings.Contains(log, "port is open") {
					t.Errorf("the seed's log must say %q, and not blame the port:\n%s", test.inLog, log)
				}
			})
		})
	}
}
