package memberlist

import (
	"errors"
	"fmt"
	"log"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/swim"
)

func TestAdviceIsTheSameForAnErrorOfTheOtherEnd(t *testing.T) {
	for err, want := range map[error]string{errNotForUs: notForUsAdvice, identityError(reason.Authority): reason.Authority.Advice()} {
		own := fmt.Errorf("a refuses b: %w", err)
		for _, err := range []error{own, &JoinFailure{Address: "a", Err: &RemoteError{own.Error()}}} {
			if text, advice := explain(err); advice != want || strings.Contains(text, want) {
				t.Errorf("%q gives %q and %q", err, text, advice)
			}
		}
	}
}

func TestUnresolvedSeedIsBlamedOnDNS(t *testing.T) {
	w := &logLines{}
	c, _ := tapConfig("a")
	c.Logger = log.New(w, "", 0)
	m := start(t, c)
	m.notFound(swim.Dial{Kind: swim.DialSeed, To: swim.Endpoint{Host: "web.example"}}, nil, errors.New("no such host"))
	if want := "Still cannot join web.example: no such host. Check the name and DNS."; !strings.Contains(w.text(), want) {
		t.Errorf("got %s, want %s", w.text(), want)
	}
}

// A list of seeds often has members that were replaced long ago.
func TestNodeThatHasMembersDoesNotComplainAboutOldSeeds(t *testing.T) {
	w := &logLines{}
	c, _ := tapConfig("a")
	c.Logger = log.New(w, "", 0)
	m := start(t, c)
	befriend(m)
	m.notFound(swim.Dial{Kind: swim.DialSeed, Peek: true, To: swim.Endpoint{Host: "web.example"}}, nil, errors.New("no such host"))
	if strings.Contains(w.text(), "Still cannot join") {
		t.Error(w.text())
	}
}

func TestAnotherClusterIsNoFaultOfTheNetwork(t *testing.T) {
	if got := dropReason(errOtherCluster).String(); got != "other cluster" {
		t.Errorf("dropped for %q", got)
	}
}

func TestVersionMismatchIsNoClosedPort(t *testing.T) {
	mismatch := &VersionError{Delegate: true}
	for _, err := range []error{mismatch, &RemoteError{mismatch.Error()}} {
		if got := dropReason(err).String(); got != "version" {
			t.Errorf("%v: reason %q", err, got)
		}
	}
}

func TestTextsOfJoinThatProgramsCompare(t *testing.T) {
	if want := "no installed keys could decrypt the message"; ErrDecrypt.Error() != want {
		t.Errorf("got %q, want %q", ErrDecrypt, want)
	}
	released := &RemoteError{"N" + errNotForUs.Error()[1:]}
	if !errors.Is(released, errNotForUs) {
		t.Errorf("%v, as earlier releases send it, is not recognized", released)
	}
	c, _ := tapConfig("a")
	if _, err := start(t, c).Join([]string{"/x"}); !strings.Contains(fmt.Sprint(err), "failed to resolve /x: empty node name provided\n") {
		t.Errorf("got %v", err)
	}
}

func TestOneReasonToRefuseMembersHidesNoOther(t *testing.T) {
	c, _ := tapConfig("a")
	w := &logLines{}
	c.Logger.SetOutput(w)
	m := start(t, c)
	for i := range 2 * logs.Burst {
		m.refused(reason.Signature, fmt.Sprint("m", i), errors.New("frequent"))
	}
	m.refused(reason.Version, "old", errors.New("rare"))
	if !strings.Contains(w.text(), "'old': rare") {
		t.Errorf("the log:\n%s", w.text())
	}
}
