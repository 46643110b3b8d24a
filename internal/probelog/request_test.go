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

func TestCutRequestIsMalformed(t *testing.T) {
	b := Request{Kind: Tail}.Encode()
	for n := range requestLen {
		if _, err := DecodeRequest(b[:n:n]); !errors.Is(err, ErrMalformed) {
			t.Errorf("%d bytes: %v", n, err)
		}
	}
}
