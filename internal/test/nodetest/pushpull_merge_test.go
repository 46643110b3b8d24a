package nodetest_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/wire"
)

// Members that have joined through v0.7.0 have different cluster ids, and gossip may have missed one of them.
func TestMergerIsLoggedOnlyWithoutACommonMember(t *testing.T) {
	// "b'" has the name of b, and another address.
	for table, want := range map[string]bool{"c d": true, "b' c": true, "a b c": false, "c d e a b": false, "c d b": false} {
		synctest.Test(t, func(t *testing.T) {
			var network memberlist.MockNetwork
			var lines strings.Builder
			conf := nodetest.MockConfig(&network, "a")
			conf.Logger, conf.LogOutput = nil, &lines
			a, b := nodetest.Start(t, conf), nodetest.Start(t, nodetest.MockConfig(&network, "b"))
			b.Join([]string{nodetest.Address(a)})
			synctest.Wait()
			names := strings.Fields(table)
			msg := wire.PushPullHeader{Nodes: len(names) * pushpull.StateBatch}.Append(nil)
			for _, name := range names {
				state := wire.NodeState{Name: []byte(name[:1]), Addr: []byte{192, 0, 2, 1}, Port: 1}
				if m := map[string]*memberlist.Memberlist{"a": a, "b": b}[name]; m != nil {
					state.Addr, state.Port = m.LocalNode().Addr, m.LocalNode().Port
				}
				for range pushpull.StateBatch { // so that the names are in different batches
					msg = state.Append(msg)
				}
			}
			remote, err := readPushPull(a, msg, len(msg), true)
			if err != nil {
				t.Fatal(err)
			}
			exchangerOf(a).ReportMerger(remote)
			if got := strings.Contains(lines.String(), "Two clusters are one now"); got != want {
				t.Errorf("table %s: logged: %v", table, got)
			}
		})
	}
}
