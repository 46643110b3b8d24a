package swim

import "time"

// userPacer decides when the Delegate is asked for broadcasts. These have a budget of their own, because some
// programs always have broadcasts, and news about members must not wait for them.
type userPacer struct {
	paid    time.Time     // moves on by two intervals with each quick round
	fresh   int           // quick rounds still to come for new broadcasts
	ahead   time.Duration // how far the rounds are ahead of one round per interval
	flooded bool          // new broadcasts filled several packets of the last round
	unsent  int           // see SetUserUnsent
	step    int           // the last step of the pattern: see patternTarget
	turn    int           // the distance of the last turnTarget, or 0
}

// New broadcasts wait a whole interval when userBurst intervals of their budget are used up.
const userBurst = 12

// urge says that the Delegate may have new broadcasts. If they follow closely on others,
// they get one quick round and not two, because further rounds are likely to carry them too.
func (p *userPacer) urge(now time.Time) {
	p.fresh = 2
	if p.paid.After(now) {
		p.fresh = 1
	}
}

// next returns when the Delegate is asked next, after the round at last.
func (p *userPacer) next(now, last time.Time, interval time.Duration) time.Time {
	if p.flooded && p.paid.Sub(last) >= userBurst*interval {
		// Longer pauses make up for the quick rounds at the beginning of the flood.
		return last.Add(interval + min(p.ahead, interval/6))
	}
	if p.fresh == 0 {
		return last.Add(interval)
	}
	return maxTime(last.Add(freshPause(p.paid.Sub(last), interval, userBurst)), now.Add(interval/gossipBatch))
}

// sent records that a round is being sent, after the one at last.
func (p *userPacer) sent(now, last time.Time, interval time.Duration) {
	if !p.paid.After(now) {
		p.ahead = 0
	}
	if early := interval - now.Sub(last); p.fresh > 0 || early < 0 {
		p.ahead = min(max(0, p.ahead+early), userBurst*interval)
	}
	if p.fresh > 0 {
		p.fresh--
		if p.paid.Sub(now) < userBurst*interval { // rounds for other news must not run up a debt
			p.paid = maxTime(p.paid, now).Add(2 * interval) // for the repeats too
		}
	}
}

// wakeForUser schedules one round per GossipInterval as long as a Delegate may have
// broadcasts, because the only way to know is to ask.
func (c *Core) wakeForUser(now time.Time) {
	if c.p.UserGossip && c.p.GossipInterval > 0 {
		c.gossipAt(now, c.user.next(now, c.pacer.last, c.p.GossipInterval))
	}
}

// UserNews lets the broadcasts of the Delegate travel as fast as other news. The shell
// calls it after new user messages have arrived, because the Delegate may pass them on. The
// shell need not call it again before the returned time.
func (c *Core) UserNews(now time.Time) (until time.Time) {
	if !c.p.UserGossip || c.p.GossipInterval <= 0 {
		return now.Add(time.Second) // gossip may be switched on
	}
	c.user.urge(now)
	c.wakeForUser(now)
	return c.gossipTimer.At()
}

// When broadcasts of the Delegate come faster than gossip carries them, each node sends most of them only once.
// A broadcast then walks from member to member, and stops at the first one that has it already. A random walk
// soon meets such a member. So packets with only first transmissions follow one ring through all members.

// SetUserUnsent says how many bytes of the Delegate's broadcasts have never been sent. It is 0 if that is unknown.
func (c *Core) SetUserUnsent(bytes int) { c.user.unsent = bytes }

// floodTarget returns the next member of the ring, and how many packets of this round it gets.
// The ring changes every patternLasts, because the next member may be unreachable from this node.
func (c *Core) floodTarget(now time.Time) (m *member, packets int) {
	packets = c.user.unsent / max(1, c.p.PacketRoom)
	if packets == 0 || !c.followsPattern() || c.congestion.slow(now) {
		return nil, 0
	}
	distance := patternDistance(now, 0, 1, c.table.live())
	for gcd(distance, c.table.live()) > 1 { // or there would be several short rings
		distance--
	}
	m = c.table.presentAfter(c.self, distance)
	if m.node.State != Alive || !c.listens(now, m) || !c.heard(now, m) {
		return nil, 0
	}
	return m, packets
}

// turnTarget returns the member that gets packet i of a shortened round, or nil if a random one gets it.
//
// The targets of one round differ, but those of several short rounds would not if they were random. In a small cluster
// a broadcast would then go to some members twice and to others never. So the members take turns, in the order
// of ranks. Each node begins at a random distance, or news would only creep from neighbour to neighbour.
func (c *Core) turnTarget(now time.Time, i int) *member {
	if !c.followsPattern() || i%anywhereEvery != 0 && c.nearMembers() != nil {
		return nil
	}
	others := c.table.live() - 1
	if c.user.turn == 0 {
		c.user.turn = c.rng.Int()
	}
	c.user.turn = 1 + c.user.turn%others
	m := c.table.presentAfter(c.self, c.user.turn)
	if !c.listens(now, m) || !c.heard(now, m) {
		return nil
	}
	return m
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
