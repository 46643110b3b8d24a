package serf

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/serf/serf"
	"github.com/swimguard/memberlist/memberlisttest"
	ours "github.com/swimguard/memberlist/serf"
)

// A node of package serf does not show a member that FlapHold hides, so the member keeps the status that it had.
// If the node sent it among the members that have left, Serf would take the running member for leaving.
func TestHiddenMemberIsNotSentAsLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		conf := ours.DefaultConfig()
		conf.NodeName, conf.LogOutput, conf.MemberlistConfig.FlapHold = "ours", io.Discard, 10*time.Minute
		conf.MemberlistConfig.Transport, conf.MemberlistConfig.LogOutput = network.Transport("ours"), io.Discard
		hiding, err := ours.Create(conf)
		must(t, err)
		defer hiding.Shutdown()
		join := func(s *serf.Serf) *serf.Serf {
			_, err := s.Join([]string{hiding.LocalMember().Address()}, false)
			must(t, err)
			time.Sleep(2 * time.Second)
			return s
		}
		defer join(inMemory(t, network, "other")).Shutdown()
		for range 3 {
			join(inMemory(t, network, "x")).Shutdown()
			time.Sleep(30 * time.Second)
		}
		must(t, hiding.RemoveFailedNode("x"))
		defer join(inMemory(t, network, "x")).Shutdown()
		if why, _ := hiding.Memberlist().Explain("x"); why.HeldUntil.IsZero() {
			t.Fatalf("x is not hidden: %v", why)
		}

		theirs := join(inMemory(t, network, "theirs"))
		defer theirs.Shutdown()
		for range 120 {
			if got := statusAt(theirs, "x"); got != serf.StatusAlive {
				t.Fatalf("Serf assumes that x is %v", got)
			}
			time.Sleep(time.Second)
		}
	})
}

func statusAt(s *serf.Serf, name string) serf.MemberStatus {
	for _, m := range s.Members() {
		if m.Name == name {
			return m.Status
		}
	}
	return serf.StatusNone
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
