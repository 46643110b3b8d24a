package agent

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// keptTransport ignores Shutdown, so that an agent that becomes plain can use it again, as it binds a real port again.
type keptTransport struct{ memberlist.NodeAwareTransport }

func (keptTransport) Shutdown() error { return nil }

// withFollowers is withTerminals for agents that may become plain.
func withFollowers(t *testing.T, test func(t *testing.T, open openFunc)) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		t.Cleanup(func() { network.Close() })
		test(t, func(name, flags string) *terminal {
			o, conf, err := parseAgent(t, strings.Fields("-name "+name+" "+flags)...)
			if err != nil {
				t.Fatal(err)
			}
			conf.Transport = keptTransport{network.Transport(name)}
			in, keyboard := io.Pipe()
			term := &terminal{t: t, keyboard: keyboard, stop: make(chan os.Signal, 2), hangUp: make(chan os.Signal)}
			term.Agent, err = Start(o, Process{In: in, Out: term, Err: term, Stop: term.stop, Reload: term.hangUp})
			if err != nil {
				t.Fatal(err)
			}
			var agent sync.WaitGroup
			agent.Go(func() { fmt.Fprintln(term, "exit", term.Wait()) })
			t.Cleanup(func() {
				keyboard.Close()
				term.stop <- syscall.SIGTERM
				agent.Wait()
			})
			time.Sleep(time.Second)
			return term
		})
	})
}

func TestAgentFollowsAPlainCluster(t *testing.T) {
	key := " -label l -key " + strings.Repeat("0f", 16)
	for _, seeds := range []string{firstAgent, firstAgent + " -join-once", "10.0.0.2:7946," + firstAgent} {
		withFollowers(t, func(t *testing.T, open openFunc) {
			a := open("a", "-meta role=db -stdin"+key)
			b := open("b", "-stdin -join "+seeds+key)
			if screen := b.text(); strings.Count(screen, "started") != 1 || !strings.Contains(screen, "is plain memberlist") {
				t.Errorf("-join %s:\n%s", seeds, screen)
			}
			b.enter("event deploy").shows(`joined    a  10.0.0.1:7946  meta "role=db"`)
			a.shows("joined    b  10.0.0.2:7946", `message   b  "event deploy"`)
			b.hangUp <- nil // js has no SIGHUP
			b.shows("reloaded")
			b.stop <- syscall.SIGTERM
			time.Sleep(time.Second)
			b.shows("stopped", "exit <nil>")
			a.shows("left      b")
		})
	}
}

func TestAgentFollowsASeedThatStartsLater(t *testing.T) {
	withFollowers(t, func(t *testing.T, open openFunc) {
		a := open("a", "-stdin -join 10.0.0.2:7946")
		b := open("b", "-plain")
		time.Sleep(time.Minute)
		a.enter("hello")
		b.shows("joined    a", `message   a  "hello"`)
	})
}

func TestAgentWithANewerFlagKeepsItsKind(t *testing.T) {
	for _, flag := range []string{"-plain=false", "-tag a=b", "-json"} {
		withFollowers(t, func(t *testing.T, open openFunc) {
			open("a", "-plain")
			open("b", flag+" -join-once -join "+firstAgent).shows("exit cannot join", "start this agent with -plain")
		})
	}
}

func TestAgentThatHasHadAMemberKeepsItsKind(t *testing.T) {
	withFollowers(t, func(t *testing.T, open openFunc) {
		a := open("a", "")
		open("p", "-plain")
		b := open("b", "-join 10.0.0.2:7946,"+firstAgent)
		a.stop <- syscall.SIGTERM
		time.Sleep(10 * time.Minute)
		if screen := b.text(); !strings.Contains(screen, "left      a") || strings.Contains(screen, "joined    p") {
			t.Errorf("b has changed its cluster:\n%s", screen)
		}
	})
}

func TestSeedKeepsItsKindAndNamesTheRemedy(t *testing.T) {
	for flags, remedy := range map[[2]string]string{
		{"", "-plain"}:          "start this agent with -plain",
		{"-meta m", "-tag a=b"}: "start all agents with -plain",
	} {
		withFollowers(t, func(t *testing.T, open openFunc) {
			a := open("a", flags[0])
			open("stranger", flags[1]+" -join "+firstAgent)
			a.shows("plain memberlist", remedy)
			open("b", flags[0]+" -join "+firstAgent)
			a.shows("joined    b")
		})
	}
}
