package wire

import (
	"errors"
	"testing"

	"github.com/swimguard/memberlist/view/internal/state"
)

func TestForeignOrContradictoryFileIsDamaged(t *testing.T) {
	noVoters := state.Summary{Settings: settings}
	for name, b := range map[string][]byte{
		"of another program":       []byte("something else entirely"),
		"an epoch without voters":  (&File{Epoch: 1, Summary: noVoters}).Encode(),
		"a voter without an epoch": (&File{VoterID: 1, Summary: noVoters}).Encode(),
	} {
		if _, err := DecodeFile(b); !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
