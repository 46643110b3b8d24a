package nodetest

import (
	"bytes"
	"crypto/rand"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// stateKeeper has a shared state, and takes that of another node as a message.
type stateKeeper struct {
	MsgFunc
	state []byte
}

func (k stateKeeper) LocalState(bool) []byte            { return k.state }
func (k stateKeeper) MergeRemoteState(b []byte, _ bool) { k.MsgFunc(b) }

// Compression makes random bytes longer, and encryption adds to them.
func TestRandomPayloadAtItsLimitArrives(t *testing.T) {
	testkit.Long(t)
	payload := make([]byte, 20<<20)
	rand.Read(payload)
	for name, change := range map[string]func(*memberlist.Config){
		"no key":    func(c *memberlist.Config) { c.SecretKey = nil },
		"version 0": func(c *memberlist.Config) { c.ProtocolVersion = 1 },
		"version 1": func(*memberlist.Config) {},
		"version 2": func(c *memberlist.Config) { c.SealPolicy = memberlist.SealRequired },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var network memberlist.MockNetwork
				var whole atomic.Int32
				var logged bytes.Buffer
				start := func(name string, state []byte, log io.Writer) *memberlist.Memberlist {
					c := MockConfig(&network, name)
					c.SecretKey, c.EnableCompression, c.Logger, c.LogOutput = make([]byte, 32), true, nil, log
					c.Delegate = stateKeeper{func(b []byte) {
						if bytes.Equal(b, payload) {
							whole.Add(1)
						}
					}, state}
					change(c)
					return Start(t, c)
				}
				a, b := start("a", payload, io.Discard), start("b", nil, &logged)
				err := a.SendReliable(b.LocalNode(), payload)
				synctest.Wait()
				if err != nil || whole.Swap(0) != 1 || strings.Contains(logged.String(), "approaching the limit") {
					t.Errorf("the message: %v\n%s", err, &logged)
				}
				_, err = a.Join([]string{"b/" + b.LocalNode().Address()})
				synctest.Wait()
				if err != nil || whole.Load() != 1 || strings.Contains(logged.String(), "approaching the limit") == (name == "no key") {
					t.Errorf("the state: %v\n%s", err, &logged)
				}
			})
		})
	}
}
