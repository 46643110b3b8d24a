package nodetest_test

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
)

// Go's source of entropy in FIPS mode measures time, and fails on the clock of synctest.
func TestFIPSOnlyRunsVersion1AndRefusesVersion2(t *testing.T) {
	if !testkit.FIPSOnly(t) {
		return
	}
	network, lines := new(memberlist.MockNetwork), map[int]*nodetest.LogLines{}
	var nodes []*memberlist.Memberlist
	for i, name := range []string{"a", "b"} {
		c := nodetest.MockConfig(network, name)
		c.SecretKey, lines[i] = nodetest.FormerKey, nodetest.RecordLog(c)
		nodes = append(nodes, nodetest.Start(t, c))
	}
	nodetest.Join(t, nodes[1], nodes[0])
	namesMode := func(what, text string) {
		t.Helper()
		if !strings.Contains(text, "fips140=only") {
			t.Errorf("%s = %q, want fips140=only in it", what, text)
		}
	}
	for _, p := range []memberlist.SealPolicy{memberlist.SealPreferred, memberlist.SealRequired} {
		c := nodetest.MockConfig(network, p.String())
		c.SecretKey, c.SealPolicy = nodetest.FormerKey, p
		namesMode("Create", nodetest.ErrorText(nodetest.ErrOf(memberlist.Create(c))))
		namesMode("SetSealPolicy", nodetest.ErrorText(nodes[0].SetSealPolicy(p)))
	}

	version2 := slices.Concat([]byte{seal.Unaddressed}, primaryOf(nodes[0]).ID[:], make([]byte, 64))
	sender := network.NewTransport("sender")
	sender.WriteTo(version2, nodes[0].LocalNode().Address())
	conn, err := sender.DialTimeout(nodes[1].LocalNode().Address(), time.Second)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.Write(append([]byte{byte(wire.TypeEncrypt), 0, 0, 0, byte(len(version2))}, version2...))
	go io.Copy(io.Discard, conn)
	for i, m := range nodes {
		testkit.Await(t, "two members, and a log line that names the mode", time.Millisecond, 20*time.Second, func() (any, bool) {
			text := lines[i].Text()
			return text, m.NumMembers() == 2 && strings.Contains(text, "fips140=only")
		})
	}
}
