package wire

import (
	"reflect"
	"testing"
)

func TestDecodedPingKeepsNothingOfTheLastOne(t *testing.T) {
	next := Ping{SeqNo: 1, Node: []byte("a"), SourceAddr: []byte{10, 0, 0, 2}, SourcePort: 7946, SourceNode: []byte("b")}
	got := Ping{Want: []byte("log"), Loss: []byte("report"), Ask: true, Bare: true, Checksum: 7}
	got.Decode(next.Append(nil)[1:])
	if !reflect.DeepEqual(got, next) {
		t.Errorf("got %+v, want %+v", got, next)
	}
}
