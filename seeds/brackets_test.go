package seeds

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestSeedWithoutBracketsGetsAdvice(t *testing.T) {
	const seed, advice = "fd00::1:7946", "write [fd00::1]:7946"
	inWorld(t, func(w *world) {
		log := new(nodetest.LogLines)
		joins := w.start(0, func(c *memberlist.Config) { c.LogOutput = log })
		if _, err := joins.Join([]string{seed}); err == nil || !strings.Contains(err.Error(), advice) {
			w.t.Error(err)
		}
		follows := w.start(1)
		w.follow(follows, fixed(seed))
		w.expectReady(2*time.Minute, follows, advice)
		w.expectReady(0, joins, advice) // after attempts in the background
		if !strings.Contains(log.Text(), advice) {
			w.t.Errorf("the log lacks the advice %q:\n%s", advice, log.Text())
		}
	})
}

func TestDNSTakesAnAddressInBrackets(t *testing.T) {
	found, err := DNS("[::1]")(t.Context())
	if !slices.Equal(found, []string{"::1"}) {
		t.Error(found, err)
	}
}
