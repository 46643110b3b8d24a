package clustertest

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"sync"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// During high churn, large metadata is offered and requested. So gossip keeps up with changes that
// it could not carry otherwise.
func TestClusterAgreesOnLargeMetadataThatKeepsChanging(t *testing.T) {
	testkit.Long(t)
	testkit.Heavy(t)
	const members, rate, size = 40, 20, 500
	key := []byte("0123456789abcdef")
	for name, tt := range map[string]struct {
		loss float64
		slow func(*testing.T)
		edit func(*memberlist.Config)
	}{
		"plain":            {0, testkit.Slow, func(*memberlist.Config) {}},
		"encrypted, lossy": {0.05, testkit.Heavy, func(conf *memberlist.Config) { conf.SecretKey, conf.Label = key, "blue" }},
		"version 2, in zones": {0.05, testkit.Heavy, func(conf *memberlist.Config) {
			conf.SecretKey, conf.SealPolicy = key, memberlist.SealRequired
			conf.Zone = func(n *memberlist.Node) string { return fmt.Sprint(crc32.ChecksumIEEE(n.Meta) % 3) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			tt.slow(t)
			edit := func(conf *memberlist.Config) {
				conf.Wires, conf.EnableCompression = 2, false
				tt.edit(conf)
			}
			inCluster(t, members, edit, func(t *testing.T, c *cluster) {
				c.network.SetFaults(faults{Latency: time.Millisecond, Jitter: time.Millisecond, Loss: tt.loss})
				var updates sync.WaitGroup
				turn := 0
				change := func(seconds int) {
					for range seconds * rate {
						turn++
						m := c.members[turn%members]
						m.user.setMeta(fmt.Sprintf("%0*d", size, turn))
						updates.Go(func() {
							if err := m.UpdateNode(30 * time.Second); err != nil {
								t.Errorf("UpdateNode of %s: %v", m.name, err)
							}
						})
						c.settle(time.Second / rate)
					}
				}
				change(10)
				before := c.network.Stats()
				change(5)
				after := c.network.Stats()
				packets, sent := (after.Sent-before.Sent)/members/5, (after.SentBytes-before.SentBytes)/members/5
				if packets < 22 || sent > 18_500 { // gossip and probes alone are 17 packets; requests and answers are the rest
					t.Errorf("each member sends %d packets and %d bytes a second", packets, sent)
				}
				stale := func() (n int) {
					for _, m := range c.members {
						for _, other := range c.members {
							if node := m.lookup(other.name); node == nil || !bytes.Equal(node.Meta, other.user.NodeMeta(size)) {
								n++
							}
						}
					}
					return n
				}
				c.until(gossipTime, "gossip has brought 99 % of the records", func() bool { return stale() <= members*members/100 })
				c.until(repairTime, "all agree", func() bool { return stale() == 0 })
				updates.Wait()
				c.quiet()
			})
		})
	}
}
