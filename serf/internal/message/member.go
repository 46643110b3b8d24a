package message

import (
	"errors"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/serf/coordinate"
)

// tagsMark is the first byte of metadata that is a map of tags. Any other metadata is the value of
// the tag "role".
const tagsMark = 0xff

// EncodeTags returns a member's metadata. Protocol version 2 has only the role.
func EncodeTags(tags map[string]string, version uint8) []byte {
	if version == 2 {
		return []byte(tags["role"])
	}
	return wire.WriteMap(wire.Writer{tagsMark}, tags, wire.Writer.Text)
}

// IsTags reports whether metadata is a map of tags.
func IsTags(meta []byte) bool { return len(meta) > 0 && meta[0] == tagsMark }

// DecodeTags returns the tags in a new map. After an error, the map has the tags that could be
// read.
func DecodeTags(meta []byte) (map[string]string, error) {
	if !IsTags(meta) {
		return map[string]string{"role": string(meta)}, nil
	}
	r := body(meta)
	return wire.ReadMap(r, (*wire.Reader).Text), finish(r, "tags")
}

// EncodeMember returns the answer to a query about a name conflict. n is the member with that name,
// or nil.
func EncodeMember(n *swim.Node, status int) []byte {
	if n == nil {
		return wire.Writer{TypeMember}.Nil()
	}
	tags, _ := DecodeTags(n.Meta)
	w := begin(TypeMember, 11, 256).
		Text("Addr").Bytes(n.Addr).
		Text("DelegateCur").Uint(uint64(n.DCur)).
		Text("DelegateMax").Uint(uint64(n.DMax)).
		Text("DelegateMin").Uint(uint64(n.DMin)).
		Text("Name").Text(n.Name).
		Text("Port").Uint(uint64(n.Port)).
		Text("ProtocolCur").Uint(uint64(n.PCur)).
		Text("ProtocolMax").Uint(uint64(n.PMax)).
		Text("ProtocolMin").Uint(uint64(n.PMin)).
		Text("Status").Int(int64(status))
	if len(tags) == 0 && body(n.Meta).Nil() { // keep nil tags nil, as the member sent them
		return w.Text("Tags").Nil()
	}
	return wire.WriteMap(w.Text("Tags"), tags, wire.Writer.Text)
}

// CoordinateVersion is the first byte of a coordinate in an ack.
const CoordinateVersion = 1

var coordinateFields = []string{"Vec", "Error", "Adjustment", "Height"}

func EncodeCoordinate(c *coordinate.Coordinate) []byte {
	w := begin(CoordinateVersion, 4, 130).Text("Adjustment").Float(c.Adjustment).Text("Error").Float(c.Error).Text("Height").Float(c.Height)
	return wire.WriteList(w.Text("Vec"), c.Vec, wire.Writer.Float)
}

func DecodeCoordinate(b []byte) (*coordinate.Coordinate, error) {
	if len(b) == 0 || b[0] != CoordinateVersion {
		return nil, errors.New("unknown version of coordinate")
	}
	c := new(coordinate.Coordinate)
	r := body(b)
	for field := range r.Fields(coordinateFields) {
		switch field {
		case "Vec":
			c.Vec = wire.ReadList(r, (*wire.Reader).Float)
		case "Error":
			c.Error = r.Float()
		case "Adjustment":
			c.Adjustment = r.Float()
		case "Height":
			c.Height = r.Float()
		}
	}
	return c, finish(r, "coordinate")
}
