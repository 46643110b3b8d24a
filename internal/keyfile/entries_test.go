package keyfile

import (
	"slices"
	"testing"

	"github.com/swimguard/memberlist/internal/usertext"
)

func TestCommentsAndBlankEntriesOfAListAreSkipped(t *testing.T) {
	got, err := entries(`["# retired", "", "KEY# new"]`)
	if want := []usertext.Item{{Text: "KEY", Line: 3}}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
}
