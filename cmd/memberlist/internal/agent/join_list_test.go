package agent

import "testing"

func TestIsListFindsASourceAnywhere(t *testing.T) {
	for value, want := range map[string]bool{
		"a:7946": false, "srv:7946": false, "a b": false,
		"srv:gossip.example": true, "a file:seeds": true, "a,srv:gossip.example": true,
	} {
		if got := isList(value); got != want {
			t.Errorf("isList(%q) = %v", value, got)
		}
	}
}
