package broadcast

import (
	"testing"

	"github.com/swimguard/memberlist"
)

type hashedState struct{ memberlist.NopDelegate }

func (hashedState) StateDigest() []byte { return []byte("hash") }

func TestWrapperHasADigestOnlyIfTheProgramHas(t *testing.T) {
	for given, want := range map[memberlist.Delegate]bool{nil: false, memberlist.NopDelegate{}: false, hashedState{}: true} {
		bus := new(Bus)
		wrapped := wrap(given, bus)
		d, ok := wrapped.(memberlist.StateDigester)
		if ok != want || ok && string(d.StateDigest()) != "hash" {
			t.Errorf("%T: a StateDigester: %v, want %v and the program's digest", given, ok, want)
		}
		if wrap(wrap(given, new(Bus)), bus) != wrapped {
			t.Errorf("%T: a Config that is used again keeps the earlier Bus", given)
		}
	}
}
