package nodetest_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/joining"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestMemberWarnsOnlyOfASeedThatRefusesIt(t *testing.T) {
	for _, tt := range []struct {
		at       any
		err      error
		warnings int
	}{{nil, io.EOF, 0}, {"10.0.0.9", &net.OpError{Err: io.EOF}, 0}, {"10.0.0.9", reason.ErrMergeRejected, 1}} {
		synctest.Test(t, func(t *testing.T) {
			c, _ := nodetest.TapConfig("a")
			lines := nodetest.RecordLog(c)
			m := nodetest.Start(t, c)
			nodetest.Befriend(m)
			nodetest.PartOf[joining.Joiner](m).NotFound(swim.Dial{Kind: swim.DialSeed}, tt.at, tt.err)
			if strings.Count(lines.Text(), "[WARN]") != tt.warnings || !strings.Contains(lines.Text(), "join") {
				t.Errorf("error %v at %v: the log must mention the join and have %d warnings:\n%s", tt.err, tt.at, tt.warnings, lines.Text())
			}
		})
	}
}
