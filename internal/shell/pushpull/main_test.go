package pushpull

import (
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestMain(m *testing.M) { testkit.RunWithoutLeaks(m) }
