package wire

import (
	"slices"

	"github.com/swimguard/memberlist/view/internal/state"
)

// EncodeEntry returns the data of an entry in Raft's log.
func EncodeEntry(e *state.Entry) []byte { return encode(nil, (*codec).entry, e) }

// DecodeEntry reverses EncodeEntry.
func DecodeEntry(b []byte) (*state.Entry, error) { return decode(b, (*codec).entry) }

// EncodeMachine returns the data of a snapshot of Raft.
func EncodeMachine(m *state.Machine) []byte { return encode(nil, (*codec).machine, m) }

// DecodeMachine reverses EncodeMachine.
func DecodeMachine(b []byte) (*state.Machine, error) { return decode(b, (*codec).machine) }

func (c *codec) name(s *string) { text(c, s, state.MaxName) }

func (c *codec) settings(s *state.Settings) {
	c.millis(&s.Lease, state.MaxLease)
	number(c, &s.Voters, state.MaxVoters)
	c.require(s.Lease >= state.MinLease && s.Voters%2 == 1)
}

func (c *codec) member(m *state.Member) {
	c.name(&m.Name)
	c.name(&m.Zone)
	c.id(&m.Boot)
	c.id(&m.Disk)
	c.boolean(&m.Durable)
	if c.settings(&m.Wants); c.reading {
		m.Hash = state.Hash(m.Name)
	}
}

func (c *codec) seats(seats *[]state.Seat) {
	list(c, seats, state.MaxVoters, func(c *codec, s *state.Seat) {
		c.counter(&s.ID)
		c.name(&s.Name)
		c.name(&s.Zone)
		c.id(&s.Disk)
	})
}

func (c *codec) outline(o *state.Outline) {
	c.counter(&o.Rev)
	number(c, &o.Number, 1<<40) // a later epoch must be above Epoch + Number
	number(c, &o.Size, state.MaxMembers)
	c.settings(&o.Settings)
	c.seats(&o.Seats)
	c.seats(&o.Outgoing)
	c.require((o.Rev > 0) == (len(o.Seats) > 0))
}

func (c *codec) state(s *state.State) {
	c.outline(&s.Outline)
	list(c, &s.Members, state.MaxMembers, pointer((*codec).member))
	leader := slices.Index(s.Members, s.Leader) + 1
	number(c, &leader, len(s.Members))
	if c.require(s.Rev > 0) && leader > 0 {
		s.Leader = s.Members[leader-1]
	}
}

func (c *codec) change(x *state.Change) {
	c.counter(&x.Rev)
	list(c, &x.Joined, state.MaxMembers, pointer((*codec).member))
	list(c, &x.Failed, state.MaxMembers, (*codec).id)
	list(c, &x.Left, state.MaxMembers, (*codec).id)
	c.seats(&x.Seats)
	c.seats(&x.Outgoing)
}

func (c *codec) entry(e *state.Entry) {
	optional(c, &e.Change, (*codec).change)
	c.counter(&e.Settled)
}

func (c *codec) machine(m *state.Machine) {
	pointer((*codec).state)(c, &m.State)
	c.counter(&m.NextSeat)
	c.millis(&m.Wait, state.MaxLease)
	c.counter(&m.WaitFor)
}
