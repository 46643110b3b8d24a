package older

import (
	"fmt"

	"old.invalid/memberlist"
)

// oldListKind repeats ourListKind, because the libraries have the same API but different types.
var oldListKind = &kind{"memberlist-v0.3.1", startOldList}

type oldList struct {
	*memberlist.Memberlist
	delegate
	queue *memberlist.TransmitLimitedQueue
}

func startOldList(m *member) (library, error) {
	l, c := &oldList{delegate: delegate{m}}, memberlist.DefaultLANConfig()
	l.queue = &memberlist.TransmitLimitedQueue{RetransmitMult: c.RetransmitMult, NumNodes: func() int { return size }}
	c.Name, c.SecretKey, c.Label, c.LogOutput = m.name, m.c.key, m.c.label, m
	c.Delegate, c.Events = l, l
	c.Transport = adapt[memberlist.Packet, memberlist.Address](m.transport)
	var err error
	l.Memberlist, err = memberlist.Create(c)
	return l, err
}

func (l *oldList) NotifyJoin(n *memberlist.Node)   { l.m.note("member-join " + n.Name) }
func (l *oldList) NotifyUpdate(n *memberlist.Node) { l.m.note("member-update " + n.Name) }
func (l *oldList) NotifyLeave(n *memberlist.Node)  { l.m.note("member-leave " + n.Name) }

func (l *oldList) GetBroadcasts(overhead, limit int) [][]byte {
	return l.queue.GetBroadcasts(overhead, limit)
}

func (l *oldList) Leave() error       { return l.Memberlist.Leave(spread) }
func (l *oldList) publishRole() error { return l.UpdateNode(spread) }

func (l *oldList) join(addr string) error {
	_, err := l.Join([]string{addr})
	return err
}

func (l *oldList) alive() map[string]string {
	roles := map[string]string{}
	for _, n := range l.Members() {
		roles[n.Name] = string(n.Meta)
	}
	return roles
}

func (l *oldList) broadcast(text string) error {
	l.queue.QueueBroadcast(textBroadcast[memberlist.Broadcast](text))
	return nil
}

func (l *oldList) send(to, text string, reliably bool) error {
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
