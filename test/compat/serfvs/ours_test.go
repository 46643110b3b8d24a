package serfvs

import (
	"time"

	"github.com/swimguard/memberlist/serf"
)

var ours = &kind{"ours", startOurs}

type ourSerf struct{ *serf.Serf }

func startOurs(m *member, s settings) (library, error) {
	c, events := serf.DefaultConfig(), make(chan serf.Event, eventRoom)
	c.NodeName, c.Tags, c.SnapshotPath, c.EventCh, c.LogOutput = m.name, s.tags, s.snapshot, events, m
	list := c.MemberlistConfig
	list.Transport, list.SecretKey, list.LogOutput = m.transport, s.key, m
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
	return ourSerf{node}, err
}

func (s ourSerf) view() map[string]entry {
	view := map[string]entry{}
	for _, m := range s.Members() {
		view[m.Name] = entry{m.Status.String(), m.Addr.String(), m.Tags, m.DelegateCur}
	}
	return view
}

func (s ourSerf) ask(name string, payload []byte, p params) (replies, error) {
	r, err := s.Query(name, payload, &p)
	if err != nil {
		return replies{}, err
	}
	return collect(r.ResponseCh(), r.AckCh()), nil
}

func (s ourSerf) changeKey(verb, key string) error {
	k := s.KeyManager()
	_, err := map[string]func(string) (*serf.KeyResponse, error){"install": k.InstallKey, "use": k.UseKey, "remove": k.RemoveKey}[verb](key)
	return err
}

func (s ourSerf) listKeys() (all, primary map[string]int, err error) {
	r, err := s.KeyManager().ListKeys()
	return r.Keys, r.PrimaryKeys, err
}

func (s ourSerf) distance(name string) time.Duration {
	own, err := s.GetCoordinate()
	other, ok := s.GetCachedCoordinate(name)
	if err != nil || !ok {
		return 0
	}
	return own.DistanceTo(other)
}
