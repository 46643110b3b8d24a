package wire

import (
	"math"
	"testing"
)

func TestListChecksumAddsTenBytesToAProbeAtMost(t *testing.T) {
	ping := Ping{SeqNo: 1, Node: []byte("a"), SourceAddr: []byte{10, 0, 0, 2}, SourcePort: 7946, SourceNode: []byte("b")}
	ack := Ack{SeqNo: 1}
	before := len(ack.Append(ping.Append(nil)))
	ping.Checksum, ack.Difference = math.MaxUint32, 127
	if added := len(ack.Append(ping.Append(nil))) - before; added != 10 {
		t.Errorf("%d bytes more", added)
	}
	var got Ping
	if _, ok := got.decodeCanonical(ping.Append(nil)[1:]); !ok || got.Checksum != ping.Checksum {
		t.Errorf("the quick decoder reads %+v, %v", got, ok)
	}
}
