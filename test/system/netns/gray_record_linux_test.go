package netns

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// grayRecord is what the healthy members saw of the sick ones, and of each other.
type grayRecord struct {
	listed, routed presence
	leaves, joins  int     // about sick members, also after the repair
	others         int     // leaves about other members
	learned        float64 // routed.share without the first grayLearning
	hidden         bool    // some member has hidden another
	packets        float64 // UDP packets that a member sends in a second of the fault
}

func (r grayRecord) events() int { return r.leaves + r.others }

// presence says when a sick member was in the lists, or in the rings, of the others.
type presence struct {
	share float64       // of the time of the fault, as a mean of the others
	out   time.Duration // from the fault until nobody has it; 0: never
	back  time.Duration // from the repair until all have it for good; 0: they had
	stays bool          // all have it in the end
}

// presenceOf evaluates the events of the kinds in and out about one of the sick hosts. At mark, all have it.
func (nw *network) presenceOf(about *host, sick []*host, mark int, in, out string, began, repaired time.Time) presence {
	names := []string{about.name()}
	events := slices.Concat(nw.log.since(mark, in, names, sick...), nw.log.since(mark, out, names, sick...))
	slices.SortFunc(events, func(a, b event) int { return a.read.Compare(b.read) })
	p := presence{share: 1}
	observers := len(nw.hosts) - len(sick)
	without := map[string]bool{}
	for _, e := range events {
		rest := min(1, max(0, repaired.Sub(e.read).Seconds())/repaired.Sub(began).Seconds()) / float64(observers)
		switch {
		case e.Event == out && !without[e.on]:
			without[e.on] = true
			p.share -= rest
		case e.Event == in && without[e.on]:
			delete(without, e.on)
			p.share += rest
			p.back = max(0, e.read.Sub(repaired))
		}
		if len(without) == observers && p.out == 0 {
			p.out = e.read.Sub(began)
		}
	}
	p.stays = len(without) == 0
	return p
}

// worse combines the presences of two members that should go and return.
func (p presence) worse(o presence) presence {
	w := presence{share: max(p.share, o.share), back: max(p.back, o.back), stays: p.stays && o.stays}
	if p.out > 0 && o.out > 0 {
		w.out = max(p.out, o.out)
	}
	return w
}

func (p presence) String() string { return fmt.Sprintf("%.0f %%", 100*p.share) }

// times returns out and back as cells of a table.
func (p presence) times() (out, back string) {
	out, back = "–", "–"
	if p.out > 0 {
		out = fmt.Sprintf("%.1f s", p.out.Seconds())
	}
	if !p.stays {
		back = "never"
	} else if p.back > 0 {
		back = fmt.Sprintf("%.1f s", p.back.Seconds())
	}
	return out, back
}

var outDatagrams = regexp.MustCompile(`(?m)^Udp: \d+ \d+ \d+ (\d+)`)

// datagrams returns how many UDP packets all hosts have sent.
func (nw *network) datagrams() (sum int) {
	for _, h := range nw.hosts {
		var counters []byte
		err := h.ns.do(func() (err error) {
			counters, err = os.ReadFile("/proc/thread-self/net/snmp")
			return err
		})
		m := outDatagrams.FindSubmatch(counters)
		if m == nil {
			nw.t.Fatalf("%s has no counter of UDP packets: %v", h.name(), err)
		}
		sent, _ := strconv.Atoi(string(m[1]))
		sum += sent
	}
	return sum
}
