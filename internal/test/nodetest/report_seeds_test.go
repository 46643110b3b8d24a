package nodetest_test

import (
	"log"
	"net"
	"strings"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/shell/joining"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

// dialUnknownSeed lets m try a seed whose name does not resolve. The name has an empty label, so Go's own resolver
// asks no server.
func dialUnknownSeed(m *memberlist.Memberlist, peek bool) {
	defer func(system *net.Resolver) { net.DefaultResolver = system }(net.DefaultResolver)
	net.DefaultResolver = &net.Resolver{PreferGo: true}
	nodetest.PartOf[joining.Joiner](m).Retry(swim.Dial{Kind: swim.DialSeed, Peek: peek, To: swim.Endpoint{Host: "web..example"}})
}

func TestUnresolvedSeedIsBlamedOnDNS(t *testing.T) {
	w := &nodetest.LogLines{}
	c, _ := nodetest.TapConfig("a")
	c.Logger = log.New(w, "", 0)
	m := nodetest.Start(t, c)
	dialUnknownSeed(m, false)
	if want := "Still cannot join web..example: lookup web..example: no such host. Check the name and DNS."; !strings.Contains(w.Text(), want) {
		t.Errorf("got %s, want %s", w.Text(), want)
	}
}

// A list of seeds often has members that were replaced long ago.
func TestNodeThatHasMembersDoesNotComplainAboutOldSeeds(t *testing.T) {
	w := &nodetest.LogLines{}
	c, _ := nodetest.TapConfig("a")
	c.Logger = log.New(w, "", 0)
	m := nodetest.Start(t, c)
	nodetest.Feed(m, nodetest.Alive(nodetest.Friend))
	dialUnknownSeed(m, true)
	if strings.Contains(w.Text(), "Still cannot join") || !strings.Contains(w.Text(), "no such host") {
		t.Errorf("the log must say \"no such host\", and not \"Still cannot join\":\n%s", w.Text())
	}
}
