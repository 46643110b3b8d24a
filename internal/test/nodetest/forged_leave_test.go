package nodetest

import (
	"crypto/ed25519"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestForgedLeaveRemovesNoSlowMemberWithAnIdentity(t *testing.T) {
	for _, pause := range []time.Duration{300 * time.Millisecond, 900 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c := memberlisttest.NewCluster(t, 3, func(conf *memberlist.Config) {
				_, key, _ := ed25519.GenerateKey(nil)
				conf.Identity = &memberlist.Identity{Key: key}
			})
			time.Sleep(time.Minute)
			observer := c.Members()[0]
			name := c.Members()[1].LocalNode().Name
			leave := wire.Dead{Node: []byte(name), From: []byte(name), Incarnation: IncarnationInTable(observer, name)}
			c.Network.Pause(name)
			time.AfterFunc(pause, func() { c.Network.Resume(name) })
			Feed(observer, &swim.Message{Type: wire.TypeDead, Dead: leave})
			for range 300 {
				time.Sleep(10 * time.Millisecond)
				if n := observer.NumMembers(); n != 3 {
					t.Fatalf("with a pause of %v, %d members are listed, want 3", pause, n)
				}
			}
		})
	}
}
