package older

import (
	"github.com/swimguard/memberlist/serf"
)

var ourSerfKind = &kind{"our-serf", startOurSerf}

type ourSerf struct {
	*serf.Serf
	m *member
}

func startOurSerf(m *member) (library, error) {
	s, c, events := &ourSerf{m: m}, serf.DefaultConfig(), make(chan serf.Event, 64)
	c.NodeName, c.Tags, c.EventCh, c.LogOutput = m.name, m.tags(), events, m
	list := c.MemberlistConfig
	list.SecretKey, list.Label, list.LogOutput = m.c.key, m.c.label, m
	list.Transport = m.transport
	go forEach(events, m.c.done, s.handle)
	var err error
	s.Serf, err = serf.Create(c)
	return s, err
}

func (s *ourSerf) handle(e serf.Event) {
	switch e := e.(type) {
	case serf.UserEvent:
		s.m.note("message " + string(e.Payload))
	case *serf.Query:
		if err := e.Respond([]byte(string(e.Payload) + s.m.name)); err != nil {
			s.m.c.t.Errorf("%s answers: %v", s.m.name, err)
		}
	case serf.MemberEvent:
		for _, about := range e.Members {
			s.m.note(e.Type.String() + " " + about.Name)
		}
	}
}

func (s *ourSerf) publishRole() error          { return s.SetTags(s.m.tags()) }
func (s *ourSerf) broadcast(text string) error { return s.UserEvent("text", []byte(text), false) }

func (s *ourSerf) join(addr string) error {
	_, err := s.Join([]string{addr}, false)
	return err
}

func (s *ourSerf) alive() map[string]string {
	roles := map[string]string{}
	for _, m := range s.Members() {
		if m.Status == serf.StatusAlive {
			roles[m.Name] = m.Tags["role"]
		}
	}
	return roles
}

func (s *ourSerf) ask(role, text string) (replies []string, err error) {
	r, err := s.Query("text", []byte(text), &serf.QueryParam{FilterTags: map[string]string{"role": role}, RequestAck: true, RelayFactor: 1})
	if err != nil {
		return nil, err
	}
	for answer := range r.ResponseCh() {
		replies = append(replies, string(answer.Payload))
	}
	for name := range r.AckCh() {
		replies = append(replies, "ack "+name)
	}
	return replies, nil
}

func (s *ourSerf) replaceKey(old, next string) (holders map[string]int, err error) {
	k := s.KeyManager()
	if _, err := k.InstallKey(next); err != nil {
		return nil, err
	}
	if _, err := k.UseKey(next); err != nil {
		return nil, err
	}
	if _, err := k.RemoveKey(old); err != nil {
		return nil, err
	}
	r, err := k.ListKeys()
	return r.Keys, err
}
