package stream_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
)

func TestAdviceForOtherProtocolsBlamesNoKeyOrLabel(t *testing.T) {
	for _, request := range []string{"GET /metrics HTTP/1.1\r\n\r\n", "PRI * HTTP/2.0\r\n", "\x16\x03\x01\x02\x00\x01", "SSH-2.0-x\r\n", "*1\r\n$4\r\nPING\r\n"} {
		for _, set := range []func(*memberlist.Config){func(*memberlist.Config) {}, nodetest.Keyed(1), func(c *memberlist.Config) { c.Label = "blue" }} {
			synctest.Test(t, func(t *testing.T) {
				c, tap := nodetest.TapConfig("a")
				set(c)
				nodetest.Start(t, c)
				w := &nodetest.LogLines{}
				c.Logger.SetOutput(w)
				near, far := net.Pipe()
				tap.Streams <- far
				near.Write([]byte(request))
				near.Close()
				synctest.Wait()
				if log := w.Text(); !strings.Contains(log, "scrape") || strings.Contains(log, "key") || strings.Contains(log, "label") {
					t.Errorf("request %q: the log must mention a scrape, and neither a key nor a label:\n%s", request, log)
				}
			})
		}
	}
}

func TestOtherProtocolIsAnsweredUnlessALabelIsRequired(t *testing.T) {
	for _, tt := range []struct {
		label          string
		skip, answered bool
	}{{"", false, true}, {"blue", false, false}, {"blue", true, true}} {
		synctest.Test(t, func(t *testing.T) {
			c, tap := nodetest.TapConfig("a")
			c.Label, c.SkipInboundLabelCheck = tt.label, tt.skip
			nodetest.Start(t, c)
			near, far := net.Pipe()
			defer near.Close()
			tap.Streams <- far
			near.Write([]byte("GET / HTTP/1.1\r\n\r\n"))
			if got, err := io.ReadAll(near); err != nil || (len(got) > 0) != tt.answered {
				t.Errorf("%+v: %q, %v", tt, got, err)
			}
		})
	}
}
