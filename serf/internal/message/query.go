package message

import (
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// The flags of a Query. FlagAck is also the flag of a Response that is an ack.
const (
	FlagAck         = 1
	FlagNoBroadcast = 2
	FlagReminder    = 4 // asks to repeat a lost reply; unknown to hashicorp/serf
)

// Query is a question to all members that match its filters.
type Query struct {
	LTime       uint64
	ID          uint32
	Addr        []byte
	Port        uint16
	SourceNode  string
	Filters     [][]byte
	Flags       uint32
	RelayFactor uint8
	Timeout     time.Duration
	Name        string
	Payload     []byte
}

var queryFields = []string{"LTime", "ID", "Addr", "Port", "SourceNode", "Filters", "Flags", "RelayFactor", "Timeout", "Name", "Payload"}

func (m *Query) Encode() []byte {
	w := begin(TypeQuery, 11, 192+len(m.Payload)).Text("Addr").Bytes(m.Addr)
	return wire.WriteList(w.Text("Filters"), m.Filters, wire.Writer.Bytes).
		Text("Flags").Uint(uint64(m.Flags)).
		Text("ID").Uint(uint64(m.ID)).
		Text("LTime").Uint(m.LTime).
		Text("Name").Text(m.Name).
		Text("Payload").Bytes(m.Payload).
		Text("Port").Uint(uint64(m.Port)).
		Text("RelayFactor").Uint(uint64(m.RelayFactor)).
		Text("SourceNode").Text(m.SourceNode).
		Text("Timeout").Int(int64(m.Timeout))
}

func (m *Query) Decode(b []byte) error {
	r := body(b)
	for field := range r.Fields(queryFields) {
		switch field {
		case "LTime":
			m.LTime = r.Uint64()
		case "ID":
			m.ID = r.Uint32()
		case "Addr":
			m.Addr = r.Bytes()
		case "Port":
			m.Port = r.Uint16()
		case "SourceNode":
			m.SourceNode = r.Text()
		case "Filters":
			m.Filters = wire.ReadList(r, (*wire.Reader).Bytes)
		case "Flags":
			m.Flags = r.Uint32()
		case "RelayFactor":
			m.RelayFactor = r.Uint8()
		case "Timeout":
			m.Timeout = time.Duration(r.Int64())
		case "Name":
			m.Name = r.Text()
		case "Payload":
			m.Payload = r.Bytes()
		}
	}
	return finish(r, "query")
}

// EncodeReminder returns a Query that asks a member to repeat its answer, and with ack also its
// ack. The query has FlagReminder, matches no member, and omits all other fields that it can.
func EncodeReminder(ltime uint64, id uint32, ack bool) []byte {
	flags := uint64(FlagReminder | FlagNoBroadcast)
	if ack {
		flags |= FlagAck
	}
	return wire.WriteList(begin(TypeQuery, 4, 48).Text("Filters"), [][]byte{NodeFilter([]string{})}, wire.Writer.Bytes).
		Text("Flags").Uint(flags).
		Text("ID").Uint(uint64(id)).
		Text("LTime").Uint(ltime)
}

// Response is an answer to a query, or an ack of it.
type Response struct {
	LTime   uint64
	ID      uint32
	From    string
	Flags   uint32
	Payload []byte
}

var responseFields = []string{"LTime", "ID", "From", "Flags", "Payload"}

func (m *Response) Encode() []byte {
	return begin(TypeResponse, 5, 56+len(m.From)+len(m.Payload)).
		Text("Flags").Uint(uint64(m.Flags)).
		Text("From").Text(m.From).
		Text("ID").Uint(uint64(m.ID)).
		Text("LTime").Uint(m.LTime).
		Text("Payload").Bytes(m.Payload)
}

func (m *Response) Decode(b []byte) error {
	r := body(b)
	for field := range r.Fields(responseFields) {
		switch field {
		case "LTime":
			m.LTime = r.Uint64()
		case "ID":
			m.ID = r.Uint32()
		case "From":
			m.From = r.Text()
		case "Flags":
			m.Flags = r.Uint32()
		case "Payload":
			m.Payload = r.Bytes()
		}
	}
	return finish(r, "response")
}

// Relay asks a member to pass a Response on to the member that asked.
type Relay struct {
	IP       []byte
	Port     uint16
	DestName string
	Response []byte // an encoded Response, which follows the msgpack map
}

var (
	relayFields   = []string{"DestAddr", "DestName"}
	addressFields = []string{"IP", "Port"}
)

func (m *Relay) Encode() []byte {
	w := begin(TypeRelay, 2, 96+len(m.Response)).
		Text("DestAddr").Map(3).Text("IP").Bytes(m.IP).Text("Port").Int(int64(m.Port)).Text("Zone").Text("").
		Text("DestName").Text(m.DestName)
	return append(w, m.Response...)
}

func (m *Relay) Decode(b []byte) (err error) {
	r := body(b)
	for field := range r.Fields(relayFields) {
		if field == "DestName" {
			m.DestName = r.Text()
			continue
		}
		for field := range r.Fields(addressFields) {
			if field == "IP" {
				m.IP = r.Bytes()
			} else {
				m.Port = r.Uint16()
			}
		}
	}
	m.Response, err = r.Finish("relay")
	return err
}
