package heal

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

// lose loses a member that has answered, and lets time pass. It returns the pings by name.
func (h *Search) lose(now *time.Time, name string, pass time.Duration) map[string]int {
	m := memberNamed(name)
	m.RTT.Observe(time.Millisecond)
	h.Lost(*now, m, nil)
	*now = now.Add(pass)
	pings := map[string]int{}
	for h.PingIsDue(*now) {
		at := h.Next()
		pings[h.NextLost(at).Name]++
		h.Pinged(at)
	}
	return pings
}

// failToJoin takes a seed that never answers, and lets time pass. It returns the attempts by seed, and all under "".
func (h *Search) failToJoin(now *time.Time, arg string, pass time.Duration) map[string]int {
	h.RememberSeeds(*now, []swim.Seed{{Arg: arg}})
	return h.failDials(now, pass)
}

func (h *Search) failDials(now *time.Time, pass time.Duration) map[string]int {
	*now = now.Add(pass)
	dials := map[string]int{}
	for at := h.Next(); at.Before(*now); at = h.Next() {
		for _, d := range h.TrySeeds(at) {
			dials[d.To.Host]++
			dials[""]++
			h.SeedTried(at, d.To.Host, false)
		}
	}
	return dials
}

func TestRecentLossesComeFirst(t *testing.T) {
	const pods = 300
	h, now := loneSearch()
	for i := range pods {
		h.lose(&now, fmt.Sprint(i), time.Minute)
	}
	for i := range pods {
		if kept := h.Reconnects(fmt.Sprint(i)); kept != (i >= pods-maxLost) {
			t.Errorf("loss %d is remembered: %v", i, kept)
		}
	}
	const outage = 48 * time.Hour
	pings := h.lose(&now, "b", outage)
	if rounds := int(outage / h.p.HealInterval); pings["b"] < rounds/5 || len(pings) != maxLost {
		t.Errorf("the last loss has %d pings in %d rounds, and %d members have any", pings["b"], rounds, len(pings))
	}
}

func TestDeadSeedsFadeAndDelayNoRecentOne(t *testing.T) {
	for _, pods := range []int{10, 100} {
		h, now := loneSearch()
		h.join(now, "b", 2)
		for i := range pods {
			h.failToJoin(&now, fmt.Sprint(i), time.Second)
		}
		h.failDials(&now, 2*time.Hour)
		if dials := h.failDials(&now, 2*time.Hour); dials[""] > 2*150 || len(dials) != pods+1 {
			t.Errorf("%d pods: %d dials in two hours, to %d of them", pods, dials[""], len(dials)-1)
		}
		for _, arg := range []string{"new", "0"} {
			if got := h.failToJoin(&now, arg, 5*time.Minute)[arg]; got < 27 {
				t.Errorf("%d pods: %d dials to %q in five minutes after Join, want one in 10 s", pods, got, arg)
			}
		}
	}
}

func TestFixedSeedIsTriedAfterADay(t *testing.T) {
	h, now := loneSearch()
	h.join(now, "b", 2)
	h.failToJoin(&now, "seed", 24*time.Hour)
	if got := h.failDials(&now, 15*time.Second)["seed"]; got == 0 {
		t.Error("no attempt in 15 s")
	}
}

func TestLongLivedSeedIsTriedAmongDeadPods(t *testing.T) {
	testkit.Slow(t)
	for _, pods := range []int{100, 300} {
		h, now := loneSearch()
		h.join(now, "b", 2)
		live := func(name string, lifetime time.Duration) {
			m := h.join(now, name, 3)
			h.RememberSeeds(now, []swim.Seed{{Arg: name, Addr: m.Addr(), Answered: true}})
			h.SeedReached(name, m.Addr(), name)
			now = now.Add(lifetime)
			h.die(now, m)
		}
		live("seed", 24*time.Hour)
		for i := range pods {
			live(fmt.Sprint(i), 5*time.Minute)
		}
		h.due = time.Time{} // no pings
		for i := range h.seeds {
			h.seeds[i].due, h.seeds[i].delay = time.Time{}, time.Hour // as after many attempts
		}
		h.PlanSeeds(now)
		h.failDials(&now, 2*time.Hour)
		dials := h.failDials(&now, time.Hour)
		t.Logf("%d pods: %d dials in an hour, %d of them to the seed", pods, dials[""], dials["seed"])
		if dials["seed"] < 50 || dials[""] > 300 {
			t.Error("want about one a minute to the seed, and 300 in all at most")
		}
	}
}

func TestRecentSeedGetsTheNextFreeAttempt(t *testing.T) {
	h, now := loneSearch()
	for i := range 2 * seedsTogether {
		h.RememberSeeds(now, []swim.Seed{{Arg: fmt.Sprint(i)}})
	}
	h.RememberSeeds(now.Add(time.Hour), []swim.Seed{{Arg: "new"}})
	if first := h.TrySeeds(now.Add(time.Hour + time.Minute))[0].To.Host; first != "new" {
		t.Errorf("%s is tried first", first)
	}
}

func TestOldestSeedNodeGoes(t *testing.T) {
	h, now := loneSearch()
	h.RememberSeeds(now, []swim.Seed{{Arg: "service"}})
	for i := range 2 * maxSeedNodes {
		h.SeedReached("service", netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i)), fmt.Sprint(i))
	}
	for i := range 2 * maxSeedNodes {
		if kept := h.seedOf("service").had(fmt.Sprint(i)); kept != (i >= maxSeedNodes) {
			t.Errorf("seed node %d is remembered: %v", i, kept)
		}
	}
}
