package probelog

import (
	"errors"
	"testing"
)

func TestRequestOfAnUnknownKindIsMalformed(t *testing.T) {
	for kind, want := range map[Kind]error{Tail - 1: ErrMalformed, Tail: nil, NoStream: nil, NoStream + 1: ErrMalformed} {
		if _, err := DecodeRequest(Request{Kind: kind}.Encode()); !errors.Is(err, want) {
			t.Errorf("kind %d: got %v, want %v", kind, err, want)
		}
	}
}
