package wire

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
)

// The vectors are written by hand from the format.
const (
	offerVector   = "0f 08 01020304 026e31 03 026e32 ac02 016d"
	requestVector = "0f 10 01020304 82808080808080808001"
)

func TestOfferAndRequestVectors(t *testing.T) {
	offer, b := Offer{0x01020304, []byte("n1"), AppendOffered(AppendOffered(nil, 3, "n2"), 300, "m")}, spacedHex(t, offerVector)
	var got Offer
	if err := got.Decode(b[1:]); err != nil {
		t.Errorf("decoding the offer: %v", err)
	} else if !IsOffer(b[1:]) {
		t.Error("IsOffer = false, want true")
	} else if !reflect.DeepEqual(got, offer) {
		t.Errorf("the offer decodes as %+v, want %+v", got, offer)
	}
	if !bytes.Equal(offer.Append(nil), b) {
		t.Errorf("the offer encodes as %x, want %x", offer.Append(nil), b)
	}
	if incarnation, name, rest, ok := CutOffered(got.Records); !ok {
		t.Errorf("CutOffered refuses the records %x", got.Records)
	} else if incarnation != 3 || string(name) != "n2" {
		t.Errorf("the first record has the incarnation %d and name %q, want 3 and n2", incarnation, string(name))
	} else if len(rest) != 4 {
		t.Errorf("%d bytes follow the first record, want 4", len(rest))
	}
	if n := len(Offer{}.Append(nil)); n != OfferHeaderLen {
		t.Errorf("an empty offer has %d bytes", n)
	}
	request, b := Request{0x01020304, 1<<63 | 2}, spacedHex(t, requestVector)
	var again Request
	if err := again.Decode(b[1:]); err != nil {
		t.Errorf("decoding the request: %v", err)
	} else if !IsRequest(b[1:]) {
		t.Error("IsRequest = false, want true")
	} else if again != request {
		t.Errorf("the request decodes as %+v, want %+v", again, request)
	}
	if !bytes.Equal(request.Append(nil), b) {
		t.Errorf("the request encodes as %x, want %x", request.Append(nil), b)
	}
}

func TestMalformedOffersAndRequests(t *testing.T) {
	for body, want := range map[string]error{
		"08 010203":                        ErrShort,
		"08 01020304 026e":                 ErrShort,
		"08 01020304 016e 03 026e":         ErrMalformed,
		"08 01020304 016e 8080808010 016e": ErrMalformed,
		"08 01020304 016e" + strings.Repeat("01016e", MaxOffered):   nil,
		"08 01020304 016e" + strings.Repeat("01016e", MaxOffered+1): ErrMalformed,
		"10 01020304":                        ErrShort,
		"10 01020304 00":                     ErrMalformed,
		"10 01020304 80":                     ErrMalformed,
		"10 01020304 01 00":                  ErrMalformed,
		"10 01020304 ffffffffffffffffffff01": ErrMalformed,
	} {
		b, decode := spacedHex(t, body), new(Offer).Decode
		if IsRequest(b) {
			decode = new(Request).Decode
		}
		if err := decode(b); !errors.Is(err, want) {
			t.Errorf("%s: %v", body, err)
		}
	}
}

// FuzzOffer checks that an accepted offer or request keeps its value when it is encoded and decoded again.
func FuzzOffer(f *testing.F) {
	f.Add(spacedHex(f, offerVector)[1:])
	f.Add(spacedHex(f, requestVector)[1:])
	f.Add(Request{1, math.MaxUint64}.Append(nil)[1:])
	f.Fuzz(func(t *testing.T, b []byte) {
		var offer Offer
		if IsOffer(b) && offer.Decode(b) == nil && !bytes.Equal(offer.Append(nil)[1:], b) {
			t.Fatalf("%x is %+v", b, offer)
		}
		var first, second Request
		if IsRequest(b) && first.Decode(b) == nil && (second.Decode(first.Append(nil)[1:]) != nil || first != second || first.Wanted == 0) {
			t.Fatalf("%x is %+v, then %+v", b, first, second)
		}
	})
}
