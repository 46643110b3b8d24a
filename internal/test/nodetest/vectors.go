package nodetest

import (
	"encoding/json"
	"os"
	"testing"
)

// ReadVectors decodes a file of testdata/wire, for a test in a folder of internal/shell. These
// files hold test vectors: bytes that hashicorp/memberlist v0.7.0 (the incumbent) has sent, or was
// given to see what it does.
func ReadVectors[T any](tb testing.TB, file string) (vectors []T) {
	tb.Helper()
	text, err := os.ReadFile("../../../testdata/wire/" + file)
	if err != nil {
		tb.Fatal(err)
	}
	if err := json.Unmarshal(text, &vectors); err != nil {
		tb.Fatal(err)
	}
	return vectors
}
