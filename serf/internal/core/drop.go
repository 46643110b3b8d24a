package core

// Reason is why something was dropped. It is the label of the metric serf.dropped.
type Reason string

const (
	Malformed     Reason = "malformed"
	TooLarge      Reason = "too large"
	TimeTooHigh   Reason = "time too high"
	TooOld        Reason = "too old"
	Missed        Reason = "missed"
	NotMember     Reason = "not a member"
	TooManyNames  Reason = "too many unknown names"
	TooManyRelays Reason = "too many relays"
	QueueFull     Reason = "queue full"
	SlowProgram   Reason = "slow program"
	BadFilter     Reason = "bad filter"
	BadCoordinate Reason = "bad coordinate"
	Plaintext     Reason = "plaintext accepted"
)

// Advice says what an operator can do.
func (r Reason) Advice() string {
	const checkSenders = "Check which programs can reach the port."
	switch r {
	case TooLarge:
		return "Send less, or raise QueryResponseSizeLimit or QuerySizeLimit on all members."
	case TimeTooHigh:
		return "No cluster reaches such a Lamport time, so the message was forged. " + checkSenders
	case TooOld:
		return "It may have been delivered before. Send fewer, or raise EventBuffer and QueryBuffer."
	case Missed:
		return "Unless this node was cut off, send fewer, or check its link and its processor time."
	case NotMember:
		return "Replies go only to the address that a member announces. Check for a second node with this name."
	case TooManyRelays:
		return "Send fewer queries, or lower their RelayFactor."
	case QueueFull:
		return "Gossip cannot carry all messages. Send fewer, or raise MaxQueueDepth."
	case SlowProgram:
		return "Find out why the program does not read its channel, or why a handler does not return."
	case BadFilter:
		return "Correct FilterTags in the program that asks."
	case BadCoordinate:
		return "Restart that member if this line repeats."
	case Plaintext:
		return "Set GossipVerifyIncoming and GossipVerifyOutgoing on all members before you list or change keys."
	}
	return checkSenders
}

// Drop counts things that were dropped for one reason.
type Drop struct {
	Reason Reason
	What   string // describes the first of them
	Count  int
}

// Drop counts something that was dropped.
func (c *Core) Drop(why Reason, what string) {
	for i := range c.fx.Drops {
		if d := &c.fx.Drops[i]; d.Reason == why {
			d.Count++
			return
		}
	}
	c.fx.Drops = append(c.fx.Drops, Drop{why, what, 1})
}
