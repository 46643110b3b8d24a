package swim

import "testing"

func TestEvidenceCountsConfirmations(t *testing.T) {
	for n, count := range []string{"0 confirmations", "1 confirmation", "2 confirmations"} {
		got := Evidence{Kind: EvidenceExpired, N: n}.String()
		if want := "did not refute in time, with " + count; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
