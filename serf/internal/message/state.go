package message

import "github.com/swimguard/memberlist/internal/wire"

// State is what two members exchange in a push/pull.
type State struct {
	LTime, EventLTime, QueryLTime uint64 // the three clocks

	StatusLTimes map[string]uint64 // the time of the last intent about each member
	LeftMembers  []string
	Events       []Slot
}

// Times holds the last Lamport time that each of the three clocks has seen.
type Times struct{ Member, Event, Query uint64 }

// Slot holds the user events of one Lamport time. Only their names and payloads are encoded. A slot
// without events is encoded as nil.
type Slot struct {
	LTime  uint64
	Events []Event
}

var (
	stateFields     = []string{"LTime", "StatusLTimes", "LeftMembers", "EventLTime", "Events", "QueryLTime"}
	slotFields      = []string{"LTime", "Events"}
	slotEventFields = []string{"Name", "Payload"}
)

func (m *State) Encode() []byte {
	w := begin(TypeState, 6, 1024).Text("EventLTime").Uint(m.EventLTime)
	w = wire.WriteList(w.Text("Events"), m.Events, writeSlot)
	w = w.Text("LTime").Uint(m.LTime)
	w = wire.WriteList(w.Text("LeftMembers"), m.LeftMembers, wire.Writer.Text)
	w = w.Text("QueryLTime").Uint(m.QueryLTime)
	return wire.WriteMap(w.Text("StatusLTimes"), m.StatusLTimes, wire.Writer.Uint)
}

func writeSlot(w wire.Writer, s Slot) wire.Writer {
	if len(s.Events) == 0 {
		return w.Nil()
	}
	return wire.WriteList(w.Map(2).Text("Events"), s.Events, func(w wire.Writer, e Event) wire.Writer {
		return w.Map(2).Text("Name").Text(string(e.Name)).Text("Payload").Bytes(e.Payload)
	}).Text("LTime").Uint(s.LTime)
}

func (m *State) Decode(b []byte) error {
	r := body(b)
	for field := range r.Fields(stateFields) {
		switch field {
		case "LTime":
			m.LTime = r.Uint64()
		case "StatusLTimes":
			m.StatusLTimes = wire.ReadMap(r, (*wire.Reader).Uint64)
		case "LeftMembers":
			m.LeftMembers = wire.ReadList(r, (*wire.Reader).Text)
		case "EventLTime":
			m.EventLTime = r.Uint64()
		case "Events":
			m.Events = wire.ReadList(r, readSlot)
		case "QueryLTime":
			m.QueryLTime = r.Uint64()
		}
	}
	return finish(r, "push/pull state")
}

func readSlot(r *wire.Reader) (s Slot) {
	for field := range r.Fields(slotFields) {
		switch field {
		case "LTime":
			s.LTime = r.Uint64()
		case "Events":
			s.Events = wire.ReadList(r, func(r *wire.Reader) Event { return readEvent(r, slotEventFields) })
		}
	}
	return s
}
