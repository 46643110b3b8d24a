package joining

import (
	"io"
	"net"
	"testing"

	"github.com/swimguard/memberlist/internal/reason"
)

func TestSeedWithOtherSettingsIsNotDown(t *testing.T) {
	for err, want := range map[error]bool{
		&net.OpError{Err: io.EOF}:                  true,
		&net.OpError{Err: reason.ErrLabelMismatch}: false,
		&net.OpError{Err: new(reason.Error)}:       false,
		reason.ErrMergeRejected:                    false,
	} {
		if isDown(err) != want {
			t.Errorf("%v: down is %v", err, !want)
		}
	}
}
