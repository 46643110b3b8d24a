package serf

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

// narrowPath loses the packets that are longer than most bytes.
type narrowPath struct {
	memberlist.NodeAwareTransport
	most int
	lost *atomic.Int64
}

func (p narrowPath) WriteToAddress(b []byte, to memberlist.Address) (time.Time, error) {
	if len(b) > p.most {
		p.lost.Add(1)
		return time.Now(), nil
	}
	return p.NodeAwareTransport.WriteToAddress(b, to)
}

// With two members gossip has one target, so an event is missed only if packets are lost.
func TestEventsCrossAPathThatLosesFragments(t *testing.T) {
	const headers4, headers6 = 28, 48
	for _, tc := range []struct {
		most, size int
		locked     bool // with a key and a label
	}{
		{1280 - headers4, 400, false},
		{1280 - headers6, 400, true},
		{1350 - headers4, 300, false},
		{1380 - headers6, 170, true},
	} {
		t.Run(fmt.Sprint(tc), func(t *testing.T) {
			run(t, func(c cluster) {
				var lost, arrived atomic.Int64
				nodes := c.form(2, func(conf *Config) {
					list := conf.MemberlistConfig
					list.Transport = narrowPath{list.Transport.(memberlist.NodeAwareTransport), tc.most, &lost}
					list.EnableCompression, list.PushPullInterval = true, 0
					if tc.locked {
						list.SecretKey, list.Label = make([]byte, 32), strings.Repeat("l", 40)
					}
					conf.OnUserEvent = func(UserEvent) { arrived.Add(1) }
				})
				random := rand.NewChaCha8([32]byte{})
				for i := range 12 {
					payload := make([]byte, tc.size)
					random.Read(payload)
					c.must(nodes[0].UserEvent(fmt.Sprint("event", i), payload, false))
				}
				pass(10 * time.Second)
				c.equal("events that arrived", arrived.Load(), 12*len(nodes))
				c.equal("packets that were too long", lost.Load(), 0)
			})
		})
	}
}
