package swim

import (
	"net/netip"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestSeedThatCannotBeLookedUpStaysListed(t *testing.T) {
	c, now := loneCore(nil)
	c.handleAlive(now, testkit.Alive("b", 1, 2))
	c.ListSeeds([]netip.AddrPort{c.table.named("b").node.addr()})
	for range 3 {
		if c.ListSeeds([]netip.AddrPort{{}}); c.NoSeed() || len(c.heal.listed) != 2 {
			t.Errorf("while the look-up fails: no seed %v, listed %v", c.NoSeed(), c.heal.listed)
		}
	}
	if c.ListSeeds([]netip.AddrPort{netip.MustParseAddrPort("192.0.2.1:7946")}); !c.NoSeed() {
		t.Error("the member still counts after the name has led elsewhere")
	}
}
