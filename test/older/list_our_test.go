package older

import (
	"fmt"

	"github.com/swimguard/memberlist"
)

var ourListKind = &kind{"our-memberlist", startOurList}

type ourList struct {
	*memberlist.Memberlist
	delegate
	queue *memberlist.TransmitLimitedQueue
}

func startOurList(m *member) (library, error) {
	l, c := &ourList{delegate: delegate{m}}, memberlist.DefaultLANConfig()
	l.queue = &memberlist.TransmitLimitedQueue{RetransmitMult: c.RetransmitMult, NumNodes: func() int { return size }}
	c.Name, c.SecretKey, c.Label, c.LogOutput = m.name, m.c.key, m.c.label, m
	c.Delegate, c.Events = l, l
	c.Transport = m.transport
	var err error
	l.Memberlist, err = memberlist.Create(c)
	return l, err
}

func (l *ourList) NotifyJoin(n *memberlist.Node)   { l.m.note("member-join " + n.Name) }
func (l *ourList) NotifyUpdate(n *memberlist.Node) { l.m.note("member-update " + n.Name) }
func (l *ourList) NotifyLeave(n *memberlist.Node)  { l.m.note("member-leave " + n.Name) }

func (l *ourList) GetBroadcasts(overhead, limit int) [][]byte {
	return l.queue.GetBroadcasts(overhead, limit)
}

func (l *ourList) Leave() error       { return l.Memberlist.Leave(spread) }
func (l *ourList) publishRole() error { return l.UpdateNode(spread) }

func (l *ourList) join(addr string) error {
	_, err := l.Join([]string{addr})
	return err
}

func (l *ourList) alive() map[string]string {
	roles := map[string]string{}
	for _, n := range l.Members() {
		roles[n.Name] = string(n.Meta)
	}
	return roles
}

func (l *ourList) broadcast(text string) error {
	l.queue.QueueBroadcast(textBroadcast[memberlist.Broadcast](text))
	return nil
}

func (l *ourList) send(to, text string, reliably bool) error {
	send := l.SendBestEffort
	if reliably {
		send = l.SendReliable
	}
	for _, n := range l.Members() {
		if n.Name == to {
			return send(n, []byte(text))
		}
	}
	return fmt.Errorf("%s is no member", to)
}
