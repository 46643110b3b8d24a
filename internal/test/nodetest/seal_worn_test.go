package nodetest_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestNodeCountsAllMembersForAWornKey(t *testing.T) {
	testkit.Heavy(t)
	const wornAfter = 1 << 31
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
			key := nodetest.PartOf[envelope.Codec](b).Incoming().Keys.Primary()
			nodetest.FieldOf[atomic.Uint64](key, "sealedOld").Add(test.sealed + 1)
			time.Sleep(47 * time.Hour)
			if n := strings.Count(lines.Text(), "messages with key 8659c6c6"); n != test.lines {
				t.Errorf("%+v: %d lines:\n%s", test, n, lines.Text())
			}
		})
	}
}
