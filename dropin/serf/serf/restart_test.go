package serf

import (
	"io"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestRestartsAreHidden(t *testing.T) {
	check := func(what string, c *memberlist.Config, want time.Duration) {
		if c.RestartTolerance != want || c.FlapHold >= 0 {
			t.Errorf("%s: RestartTolerance %v, FlapHold %v", what, c.RestartTolerance, c.FlapHold)
		}
	}
	check("the default", DefaultConfig().MemberlistConfig, 4*time.Second)

	literal := &memberlist.Config{Transport: new(memberlist.MockNetwork).NewTransport("a"), ProbeInterval: 2 * time.Second, LogOutput: io.Discard}
	s, err := Create(&Config{NodeName: "a", MemberlistConfig: literal, LogOutput: io.Discard})
	if err != nil {
		t.Fatal(err)
	}
	s.Shutdown()
	check("a literal", literal, 8*time.Second)
}
