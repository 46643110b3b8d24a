package agent

import (
	"bytes"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/serf"
)

// stopAgent runs an agent that has joined one other member, in virtual time, and sends it
// a signal at each of the given times. If mute is true, the agent does not gossip and is
// cut off before the first signal, so that it cannot tell the other member that it
// leaves.
func stopAgent(t *testing.T, mute bool, signals ...time.Duration) (took time.Duration, events, errOut string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		peerConf := memberlist.DefaultLocalConfig()
		peerConf.Name, peerConf.Transport, peerConf.LogOutput = "peer", network.Transport("peer"), io.Discard
		peer, err := serf.Create(SerfConfig(peerConf, nil))
		if err != nil {
			t.Fatal(err)
		}
		defer peer.Shutdown()

		o, conf, err := parseAgent(t, "-name", "agent", "-profile", "local", "-join", peer.LocalMember().Address(), "-log", "off")
		if err != nil {
			t.Fatal(err)
		}
		conf.Transport = network.Transport("agent")
		if mute {
			conf.GossipInterval, conf.ProbeInterval = 0, 0
			time.AfterFunc(9*time.Second, func() { network.Partition([]string{"agent"}, []string{"peer"}) })
		}
		start := time.Now()
		stop := make(chan os.Signal, len(signals))
		for _, at := range signals {
			time.AfterFunc(at, func() { stop <- syscall.SIGTERM })
		}
		var out, errs bytes.Buffer
		a, err := Start(o, Process{Out: &out, Err: &errs, Stop: stop})
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Wait(); err != nil {
			errs.WriteString(err.Error())
		}
		took = time.Since(start)
		events, errOut = out.String(), errs.String()
	})
	return took, events, errOut
}

func TestAgentLeavesOnASignal(t *testing.T) {
	took, events, errOut := stopAgent(t, false, 10*time.Second)
	if errOut != "" || took > 12*time.Second {
		t.Errorf("after %v, standard error %q", took, errOut)
	}
	for _, want := range []string{"started   agent", "joined    peer", "leaving", "left      agent", "stopped"} {
		if !strings.Contains(events, want) {
			t.Errorf("%q is not among the events:\n%s", want, events)
		}
	}
}

func TestAgentFinishesItsJoinBeforeItLeaves(t *testing.T) {
	_, events, _ := stopAgent(t, false, 0)
	if before, _, _ := strings.Cut(events, "left      agent"); !strings.Contains(before, "joined    peer") {
		t.Errorf("events:\n%s", events)
	}
}

func TestAgentTakesAnEchoForOneSignal(t *testing.T) {
	if _, _, errOut := stopAgent(t, false, 10*time.Second, 10*time.Second+time.Millisecond); errOut != "" {
		t.Errorf("standard error %q", errOut)
	}
}

func TestAgentGivesUpOnItsLeaveMessage(t *testing.T) {
	s := time.Second
	took, events, errOut := stopAgent(t, true, 10*s)
	if took.Round(s) != 15*s || !strings.Contains(errOut, "timeout waiting for leave broadcast") {
		t.Errorf("without a second signal: after %v, standard error %q", took, errOut)
	}
	if strings.Contains(events, "stopped") {
		t.Error("claims to have stopped in good order")
	}
	took, _, errOut = stopAgent(t, true, 10*s, 12*s)
	if took.Round(s) != 12*s || !strings.Contains(errOut, "second signal") {
		t.Errorf("with a second signal: after %v, standard error %q", took, errOut)
	}
}

// A -join address that leads to the agent itself is a success for Join, but not for the operator.
func TestAgentWarnsWhenOnlyItselfAnswers(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		open("a", "-join "+firstAgent).shows("joining has found no other member")
	})
}

func TestAgentSaysWhenToUsePlain(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		open("a", "-meta role=db")
		open("b", "-plain=false -join "+firstAgent).shows("start this agent with -plain")
		open("c", "-plain -join "+firstAgent).shows(`joined    a  10.0.0.1:7946  meta "role=db"`)
	})
	withTerminals(t, func(t *testing.T, open openFunc) {
		open("a", "")
		open("b", "-plain -join-once -join "+firstAgent).shows("exit cannot join", "without -plain")
	})
}

func TestAgentsOutliveANameConflict(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		a, twin := open("a", ""), open("twin", "-name a -stdin -join "+firstAgent)
		time.Sleep(time.Minute)
		if n := strings.Count(a.text(), "conflict  a"); n != 1 {
			t.Errorf("a conflict that lasts was printed %d times", n)
		}
		a.shows("conflict  a  10.0.0.1:7946", "10.0.0.2:7946 has this name too")
		twin.enter("event alive").shows("event     alive")
	})
}

// Leaving takes longest with one other member, because each round of gossip then sends one packet.
func TestAgentLeavesInTimeWithEachProfile(t *testing.T) {
	for flags, limit := range map[string]time.Duration{
		"-plain": time.Second, "-profile local": time.Second, "-profile lan": 2 * time.Second, "-profile wan": 5 * time.Second,
	} {
		t.Run(flags, func(t *testing.T) {
			withTerminals(t, func(t *testing.T, open openFunc) {
				a, b := open("a", flags), open("b", flags+" -join "+firstAgent)
				b.stop <- os.Interrupt
				time.Sleep(limit)
				b.shows("leaving", "left      b", "stopped", "exit <nil>")
				a.shows("left      b")
			})
		})
	}
}
