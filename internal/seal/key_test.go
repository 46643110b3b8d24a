package seal_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// wornAfter is from how many messages under one key a node warns.
const wornAfter = 1 << 31

// primaryOf returns the primary key of a node.
func primaryOf(m *memberlist.Memberlist) *seal.RingKey {
	return nodetest.PartOf[envelope.Codec](m).Incoming().Keys.Primary()
}

func TestWornKeyIsNamedOnceADay(t *testing.T) {
	testkit.Heavy(t)
	for _, test := range []struct {
		policy memberlist.SealPolicy
		sealed uint64
		lines  int
	}{{memberlist.SealCompatible, wornAfter/2 - 1e6, 0}, {memberlist.SealCompatible, wornAfter / 2, 2}, {memberlist.SealPreferred, wornAfter / 2, 2}, {memberlist.SealRequired, wornAfter, 0}} {
		synctest.Test(t, func(t *testing.T) {
			var lines *nodetest.LogLines
			_, b := nodetest.Pair(t, func(_ int, c *memberlist.Config) {
				c.Keyring, c.SealPolicy, lines = nodetest.NewRing(t, nodetest.FormerKey), test.policy, nodetest.RecordLog(c)
				c.ProbeInterval, c.PushPullInterval = 10*time.Minute, 0
			})
			primaryOf(b).CountSealedOld(test.sealed + 1)
			time.Sleep(47 * time.Hour)
			if n := strings.Count(lines.Text(), "messages with key 8659c6c6"); n != test.lines {
				t.Errorf("%+v: %d lines:\n%s", test, n, lines.Text())
			}
		})
	}
}
