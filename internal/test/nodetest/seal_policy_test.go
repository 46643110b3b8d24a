package nodetest_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/shell/envelope"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

// primaryOf returns the primary key of a node.
func primaryOf(m *memberlist.Memberlist) *seal.RingKey {
	return nodetest.PartOf[envelope.Codec](m).Incoming().Keys.Primary()
}

func TestSealPolicyChangesWhileNodesRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := map[string]*nodetest.LogLines{}
		nodes := nodetest.Group(t, new(memberlist.MockNetwork), 3, func(_ int, c *memberlist.Config) {
			c.SecretKey, lines[c.Name] = nodetest.FormerKey, nodetest.RecordLog(c)
		})
		refused := func(m *memberlist.Memberlist, p memberlist.SealPolicy, want string) {
			t.Helper()
			c := nodetest.ConfigOf(m)
			before := c.SealPolicy
			if err := m.SetSealPolicy(p); !strings.Contains(nodetest.ErrorText(err), want) || c.SealPolicy != before {
				t.Errorf("SetSealPolicy(%v) = %v, want %q", p, err, want)
			}
		}
		// step sets the policy of these nodes. It reports in which versions the first node encrypts afterwards.
		step := func(p memberlist.SealPolicy, which ...*memberlist.Memberlist) (version1, version2 bool) {
			t.Helper()
			for _, m := range which {
				if err := m.SetSealPolicy(p); err != nil {
					t.Fatal(err)
				}
				time.Sleep(40 * time.Second)
			}
			key := primaryOf(nodes[0])
			before := key.Usage()
			time.Sleep(time.Minute)
			for _, m := range nodes {
				name := m.LocalNode().Name
				if m.NumMembers() != 3 || strings.Contains(lines[name].Text(), "Refuting a ") {
					t.Errorf("with %v, %s has %d members or was suspected", p, name, m.NumMembers())
				}
			}
			after := key.Usage()
			return after.SealedOld > before.SealedOld, after.Sealed-after.SealedOld > before.Sealed-before.SealedOld
		}
		refused(nodes[0], memberlist.SealRequired, "cannot go from compatible to required")
		refused(nodes[0], memberlist.SealRequired+1, "is none of")
		step(memberlist.SealPreferred, nodes[:2]...)
		refused(nodes[0], memberlist.SealRequired, `cut off 1 of the members, such as "c"`)
		step(memberlist.SealPreferred, nodes[2])
		if v1, v2 := step(memberlist.SealRequired, nodes...); v1 || !v2 {
			t.Errorf("required: version 1 %v, version 2 %v", v1, v2)
		}
		refused(nodes[0], memberlist.SealCompatible, "cannot go from required to compatible")
		step(memberlist.SealPreferred, nodes...)
		if v1, v2 := step(memberlist.SealCompatible, nodes...); !v1 || v2 {
			t.Errorf("compatible: version 1 %v, version 2 %v", v1, v2)
		}
		refused(nodetest.Start(t, nodetest.MockConfig(new(memberlist.MockNetwork), "plain")), memberlist.SealRequired, "needs a key")
	})
}
