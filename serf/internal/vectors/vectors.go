// Package vectors has, for tests, bytes and traces that were recorded from hashicorp/serf v0.11.0.
package vectors

import (
	_ "embed"
	"encoding/hex"
	"encoding/json"
	"slices"
	"testing"
)

//go:embed vectors.json
var recorded []byte

// Vector is a test vector: one recorded message or trace, with which a test compares this library.
// Its Kind says which fields it has.
type Vector struct {
	Name, Kind, Text        string
	Hex                     Hex
	Context, Fields, Result json.RawMessage
}

// Hex is bytes that JSON has in hexadecimal.
type Hex []byte

func (h *Hex) UnmarshalText(text []byte) (err error) {
	*h, err = hex.DecodeString(string(text))
	return err
}

// Of returns the vectors with one of these kinds or names. There must be some.
func Of(t testing.TB, kinds ...string) []Vector {
	found := slices.DeleteFunc(Parse[[]Vector](t, recorded), func(v Vector) bool {
		return !slices.Contains(kinds, v.Kind) && !slices.Contains(kinds, v.Name)
	})
	if len(found) == 0 {
		t.Fatalf("no vectors of %q", kinds)
	}
	return found
}

// Parse decodes JSON, such as a field of a Vector, and fails the test on an error.
func Parse[T any](t testing.TB, text json.RawMessage) (v T) {
	t.Helper()
	if err := json.Unmarshal(text, &v); err != nil {
		t.Fatal(err)
	}
	return v
}
