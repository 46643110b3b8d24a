package serfvs

import (
	"time"

	"github.com/hashicorp/serf/serf"
	"github.com/swimguard/memberlist/test/internal/theirnet"
)

// theirs repeats ours_test.go, because the two libraries have the same API but different types.
var theirs = &kind{"Serf", startTheirs}

type theirSerf struct{ *serf.Serf }

func startTheirs(m *member, s settings) (library, error) {
	c, events := serf.DefaultConfig(), make(chan serf.Event, eventRoom)
	c.NodeName, c.Tags, c.SnapshotPath, c.EventCh, c.LogOutput = m.name, s.tags, s.snapshot, events, m
	list := c.MemberlistConfig
	list.Transport, list.SecretKey, list.LogOutput = theirnet.Adapt(m.transport), s.key, m
	list.Label = s.label
	if s.version != 0 {
		c.ProtocolVersion = s.version
	}
	if s.thorough {
		list.RetransmitMult *= 2
	}
	if s.noPushPull {
		list.PushPullInterval = 0
	}
	go eventLoop(m, events, func(e serf.Event) {
		switch e := e.(type) {
		case serf.UserEvent:
			m.handleEvent(e.Name, e.Payload, e.Coalesce)
		case *serf.Query:
			m.handleQuery(e.Name, e.Payload, e.Respond)
		case serf.MemberEvent:
			for _, about := range e.Members {
				m.note(e.Type.String() + " " + about.Name)
			}
		}
	})
	node, err := serf.Create(c)
	return theirSerf{node}, err
}

func (s theirSerf) view() map[string]entry {
	view := map[string]entry{}
	for _, m := range s.Members() {
		view[m.Name] = entry{m.Status.String(), m.Addr.String(), m.Tags, m.DelegateCur}
	}
	return view
}

func (s theirSerf) ask(name string, payload []byte, p params) (replies, error) {
	r, err := s.Query(name, payload, (*serf.QueryParam)(&p))
	if err != nil {
		return replies{}, err
	}
	return collect(r.ResponseCh(), r.AckCh()), nil
}

func (s theirSerf) changeKey(verb, key string) error {
	k := s.KeyManager()
	_, err := map[string]func(string) (*serf.KeyResponse, error){"install": k.InstallKey, "use": k.UseKey, "remove": k.RemoveKey}[verb](key)
	return err
}

func (s theirSerf) listKeys() (all, primary map[string]int, err error) {
	r, err := s.KeyManager().ListKeys()
	return r.Keys, r.PrimaryKeys, err
}

func (s theirSerf) distance(name string) time.Duration {
	own, err := s.GetCoordinate()
	other, ok := s.GetCachedCoordinate(name)
	if err != nil || !ok {
		return 0
	}
	return own.DistanceTo(other)
}
