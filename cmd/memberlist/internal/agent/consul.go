package agent

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/serf"
)

// consulMember has the fields that Consul's HTTP API documents for /v1/agent/members. A serf.Member
// has the same fields.
type consulMember = serf.Member

func (a *Agent) serveConsulMembers(*http.Request) (any, error) {
	var all []consulMember
	if a.o.plain {
		for _, n := range layer.Members(a.list) {
			all = append(all, consulMember{
				Name: n.Name, Addr: n.Addr, Port: n.Port, Tags: Tags{}, Status: serf.StatusAlive,
				ProtocolMin: n.PMin, ProtocolMax: n.PMax, ProtocolCur: n.PCur, DelegateMin: n.DMin, DelegateMax: n.DMax, DelegateCur: n.DCur,
			})
		}
	} else {
		all = a.node.Members()
	}
	slices.SortFunc(all, func(a, b consulMember) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}
