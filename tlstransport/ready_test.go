package tlstransport

import (
	"testing"

	"github.com/swimguard/memberlist/internal/test/hubtest"
)

func TestFirstNodeIsReadyUnlessASeedRefusesIt(t *testing.T) { hubtest.FirstNodeIsReady(t, open) }
