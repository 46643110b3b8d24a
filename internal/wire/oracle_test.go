package wire

import (
	"bytes"
	"fmt"
	"reflect"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// The tests compare this package with the reference codec, which reads and writes structs
// by reflection. These are its structs: names are strings, and the fields are in the
// order of the protocol.

type oraclePing struct {
	SeqNo      uint32
	Node       string
	SourceAddr []byte `codec:",omitempty"`
	SourcePort uint16 `codec:",omitempty"`
	SourceNode string `codec:",omitempty"`
	Want       []byte `codec:",omitempty"`
	Ask        bool   `codec:",omitempty"`
	Bare       bool   `codec:",omitempty"`
	Loss       []byte `codec:",omitempty"`
	Checksum   uint32 `codec:"V,omitempty"`
}

type oracleIndirectPing struct {
	SeqNo      uint32
	Target     []byte
	Port       uint16
	Node       string
	Nack       bool
	SourceAddr []byte `codec:",omitempty"`
	SourcePort uint16 `codec:",omitempty"`
	SourceNode string `codec:",omitempty"`
}

type oracleAck struct {
	SeqNo      uint32
	Payload    []byte
	Left       bool   `codec:",omitempty"`
	Unknown    bool   `codec:",omitempty"`
	Got        []byte `codec:",omitempty"`
	Alive      []byte `codec:",omitempty"`
	Difference uint32 `codec:"V,omitempty"`
}

type oracleNack struct{ SeqNo uint32 }

type oracleSuspect struct {
	Incarnation uint32
	Node        string
	From        string
	Ended       bool `codec:",omitempty"`
}

type oracleSuspectOrDead struct {
	Incarnation uint32
	Node        string
	From        string
	Sig         []byte `codec:",omitempty"`
	Ended       bool   `codec:",omitempty"`
}

type oracleAlive struct {
	Incarnation uint32
	Node        string
	Addr        []byte
	Port        uint16
	Meta        []byte
	Vsn         []uint8
}

type oracleNodeState struct {
	Name        string
	Addr        []byte
	Port        uint16
	Meta        []byte
	Incarnation uint32
	State       int
	Vsn         []uint8
}

type oraclePushPull struct {
	Nodes        int
	UserStateLen int
	Join         bool
	Cluster      []byte `codec:",omitempty"`
	Sync         []byte `codec:",omitempty"`
	Bare         bool   `codec:",omitempty"`
}

type oracleUser struct{ UserMsgLen int }

type oracleError struct{ Error string }

type oracleCompressed struct {
	Algo uint8
	Buf  []byte
}

// oracle returns an empty struct of the reference codec for the type of m.
func oracle(m message) any {
	switch m.(type) {
	case *Ping:
		return new(oraclePing)
	case *IndirectPing:
		return new(oracleIndirectPing)
	case *Ack:
		return new(oracleAck)
	case *Nack:
		return new(oracleNack)
	case *Suspect:
		return new(oracleSuspect)
	case *Dead:
		return new(oracleSuspectOrDead)
	case *Alive:
		return new(oracleAlive)
	case *NodeState:
		return new(oracleNodeState)
	case *PushPullHeader:
		return new(oraclePushPull)
	case *UserHeader:
		return new(oracleUser)
	case *ErrorResponse:
		return new(oracleError)
	case *Compressed:
		return new(oracleCompressed)
	}
	panic(fmt.Sprintf("%T has no oracle", m))
}

// oracleDecode decodes b into v as the reference implementation does and
// returns the bytes after the struct.
func oracleDecode(v any, b []byte) (rest []byte, err error) {
	isArray := len(b) > 0 && (b[0]&0xf0 == fixArray || b[0] == array16 || b[0] == array32) // see decoder.extension
	if a, ok := v.(*oracleAck); ok && isArray {
		v = (*struct {
			SeqNo      uint32
			Payload    []byte
			Left       bool
			Unknown    bool   `codec:"-"`
			Got        []byte `codec:"-"`
			Alive      []byte `codec:"-"`
			Difference uint32 `codec:"-"`
		})(a)
	}
	if d, ok := v.(*oracleSuspectOrDead); ok && isArray {
		v = (*struct {
			Incarnation uint32
			Node, From  string
			Sig         []byte `codec:"-"`
			Ended       bool   `codec:"-"`
		})(d)
	}
	if p, ok := v.(*oraclePing); ok && isArray {
		v = (*struct {
			SeqNo      uint32
			Node       string
			SourceAddr []byte
			SourcePort uint16
			SourceNode string
			Want       []byte `codec:"-"`
			Ask        bool   `codec:"-"`
			Bare       bool   `codec:"-"`
			Loss       []byte `codec:"-"`
			Checksum   uint32 `codec:"-"`
		})(p)
	}
	if h, ok := v.(*oraclePushPull); ok && isArray {
		v = (*struct {
			Nodes, UserStateLen int
			Join                bool
			Cluster, Sync       []byte
			Bare                bool `codec:"-"`
		})(h)
	}
	r := bytes.NewReader(b)
	if err := codec.NewDecoder(r, &codec.MsgpackHandle{}).Decode(v); err != nil {
		return nil, err
	}
	return b[len(b)-r.Len():], nil
}

// oracleEncode encodes v as the reference implementation does, without a type byte.
func oracleEncode(v any) ([]byte, error) {
	var b bytes.Buffer
	err := codec.NewEncoder(&b, &codec.MsgpackHandle{}).Encode(v)
	return b.Bytes(), err
}

// difference describes the first field that differs between a message of this package and
// one of the reference codec, or returns "". nil and empty byte slices differ.
func difference(ours message, theirs any) string {
	o, r := reflect.ValueOf(ours).Elem(), reflect.ValueOf(theirs).Elem()
	if o.NumField() != r.NumField() {
		return fmt.Sprintf("%T has other fields than %T", ours, theirs)
	}
	for i := range r.NumField() {
		name := r.Type().Field(i).Name
		of, rf := o.FieldByName(name), r.Field(i)
		switch want := rf.Interface().(type) {
		case string:
			if got := of.Bytes(); string(got) != want {
				return fmt.Sprintf("%s = %q, want %q", name, got, want)
			}
		case []byte:
			if got := of.Bytes(); !bytes.Equal(got, want) || (got == nil) != (want == nil) {
				return fmt.Sprintf("%s = %#v, want %#v", name, got, want)
			}
		default:
			if got := of.Interface(); got != want {
				return fmt.Sprintf("%s = %v, want %v", name, got, want)
			}
		}
	}
	return ""
}
