package heal

import (
	"net/netip"
	"testing"

	"github.com/swimguard/memberlist/internal/swim"
)

func TestFailedJoinOfAnAddressOutdatesTheAnswerAtItsHostName(t *testing.T) {
	h, now := loneSearch()
	h.join(now, "b", 2)
	at := netip.MustParseAddrPort("192.0.2.9:7946")
	h.RememberSeeds(now, []swim.Seed{{Arg: "balancer", Answered: true}})
	h.SeedReachedUnnamed("balancer", at)
	before := h.NoSeed()
	h.RememberSeeds(now, []swim.Seed{{Arg: at.String(), Addr: at}})
	if before || !h.NoSeed() {
		t.Errorf("NoSeed went from %v to %v", before, h.NoSeed())
	}
}
