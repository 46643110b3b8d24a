package linkmap

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/human"
)

// Finding is a fault of a host, a group, a link or the network.
type Finding struct {
	ID      string  `json:"id"` // the same for as long as the fault lasts
	Kind    Kind    `json:"kind"`
	Symptom Symptom `json:"symptom"`

	// Where has the members or groups that are at fault. For a Link or a Split, Other has those at
	// the other end.
	Where []Place `json:"where,omitempty"`
	Other []Place `json:"other,omitempty"`

	// Since is when the first member failed, if the symptom is Down. Otherwise it is when the map
	// noticed the fault, or the time of its earliest evidence. The fault may have begun earlier.
	Since time.Time `json:"since"`

	Samples   int       `json:"samples"`             // how many probes Loss or RTT is computed from
	Loss      float64   `json:"loss,omitempty"`      // as Cell.Loss
	Direction Direction `json:"direction,omitempty"` // in which packets are lost

	RTT   time.Duration `json:"rtt_ns,omitempty"` // the median, if it is Slow
	Usual Range         `json:"usual,omitzero"`

	Text string `json:"text"` // all this as a sentence, without Since

	failed []string // the names of the dead members, if the symptom is Down
	beyond []Place  // the unreachable groups, if Where is the only one that answers
}

// Concerns reports whether a member is in one of the places of f.
func (f *Finding) Concerns(member Place) bool {
	s := &source{Member: Member{Name: member.Member, Group: member.Group}}
	return f.Kind == Network || anyHas(f.Where, s) || anyHas(f.Other, s)
}

// Kind says what is at fault.
type Kind string

const (
	Host    Kind = "host"
	Group   Kind = "group"   // such as a rack or a zone
	Link    Kind = "link"    // the network path between two groups or two members
	Split   Kind = "split"   // all network paths between two sets of groups
	Network Kind = "network" // all links are equally affected
)

// Symptom says what is wrong.
type Symptom string

const (
	Down  Symptom = "down" // members have been declared dead
	Lossy Symptom = "loss"
	Slow  Symptom = "slow"
)

// Findings returns what the last call of Judge has found: first failed members, then loss, then
// slow links.
func (m *Map) Findings() []Finding { return slices.Clone(m.findings) }

// id returns f.ID if that is already set, and otherwise builds an ID from the kind and places of f.
func (f *Finding) id() string {
	ends := []string{names(f.Where), names(f.Other)}
	if f.Kind == Split {
		slices.Sort(ends) // each side sees the other as Where, and both must raise the same alert
	}
	return cmp.Or(f.ID, strings.TrimSpace(fmt.Sprint(f.Kind, " ", ends[0], " ", ends[1])))
}

func names(places []Place) string {
	var all []string
	for _, p := range places {
		all = append(all, p.String())
	}
	return human.Names(all)
}

// sentence returns the text for Finding.Text. Except after a crash, it does not say why a member
// gives no answer, because a frozen process, a dead host and a cut link look the same.
func (m *Map) sentence(f *Finding) string {
	where := names(f.Where)
	other := names(f.Other)
	self := m.byName[m.o.Self]
	inside := self != nil && anyHas(f.Where, self)
	subject := fmt.Sprint(f.Kind, " ", where)
	switch {
	case f.Kind == Network:
		subject = "the whole network"
	case f.Kind == Host && inside:
		subject = "this node (" + where + ")"
	case other == where:
		subject = "the network inside " + where
	case other != "":
		subject = "the link between " + where + " and " + other
	}
	crashed := f.Symptom == Down && m.allCrashed(f.failed)
	text := ""
	switch {
	case crashed && len(f.failed) == 1:
		return "member " + human.Names(f.failed) + " is down: its process has ended, not its machine"
	case crashed:
		return "members " + human.Names(f.failed) + " are down: their processes have ended, not their machines"
	case f.Kind == Split && f.Symptom == Down:
		text = "the cluster may be split: " + where + " do not answer " + other
	case f.Kind == Split:
		text = "the cluster is split: no ping between " + where + " and " + other + " is answered"
	case f.beyond != nil:
		text = subject + " gets no answer from " + names(f.beyond)
	case f.Symptom == Down && inside:
		text = subject + " gets no answer from any other member"
	case f.Symptom == Down && len(f.Where) > 1:
		text = fmt.Sprintf("%d hosts do not answer: %s", len(f.Where), where)
	case f.Symptom == Down:
		text = subject + " does not answer"
	case f.Symptom == Slow:
		text = fmt.Sprintf("%s is slow: %s, usually %v", subject, human.Duration(f.RTT), f.Usual)
	default:
		text = fmt.Sprintf("%s loses %s of pings", subject, human.Percent(f.Loss))
	}
	text += f.directionText(where, cmp.Or(other, "the others"))
	if f.Kind == Host && f.Symptom != Down {
		if score, _ := m.Health(f.Where[0].Member); score > 0 {
			text += fmt.Sprintf("; its own health score is %d (0 is healthy)", score)
		}
	}
	return text
}

func (f *Finding) directionText(where, other string) string {
	switch {
	case f.Direction == Both:
		return ", in both directions"
	case f.Direction == Outbound:
		return "; packets from " + where + " to " + other + " are lost"
	case f.Direction == Inbound:
		return "; packets from " + other + " to " + where + " are lost"
	case f.Symptom == Lossy && f.Kind != Network && where != other:
		return "; the direction is not known yet"
	}
	return ""
}

func anyHas(places []Place, s *source) bool {
	return slices.ContainsFunc(places, func(p Place) bool { return p.has(s) })
}

func groupPlaces(groups []string) (places []Place) {
	for _, g := range groups {
		places = append(places, Place{Group: g})
	}
	return places
}

func (s *source) place() Place { return Place{s.Group, s.Name} }
