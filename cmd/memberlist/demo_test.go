package main

import (
	"bytes"
	"io"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// runDemo runs the demo on a network in memory and in virtual time. When the step with
// this title begins, it calls meddle, which may disturb the network.
func runDemo(t *testing.T, title string, meddle func(*memberlisttest.Network)) (story string, err error) {
	t.Helper()
	return runDemoOn(t, title, meddle, func(tr *memberlisttest.Transport) memberlist.Transport { return tr })
}

// runDemoOn is runDemo with the transports that wrap returns.
func runDemoOn(t *testing.T, title string, meddle func(*memberlisttest.Network), wrap func(*memberlisttest.Transport) memberlist.Transport) (story string, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Seed: 1})
		defer network.Close()
		var out bytes.Buffer
		config := func(name string, logs io.Writer) *memberlist.Config {
			c := demoConfig(name, logs)
			c.Transport, c.Wires = wrap(network.Transport(name)), 2
			return c
		}
		startChild := func(seed string, logs io.Writer) (func(), error) {
			c := config(demoVictim, logs)
			list, err := joinAsVictim(c, seed)
			if err != nil {
				return nil, err
			}
			return func() {
				c.Transport.Shutdown() // first, so that no close notification is sent
				list.Shutdown()
			}, nil
		}
		d := &demo{
			demoOptions: demoOptions{stepDelay: time.Second, config: config, startChild: startChild},
			logs:        io.Discard,
			narrator:    narrator{w: &meddler{&out, title, func() { meddle(network) }}, start: time.Now()},
		}
		err = d.run()
		story = out.String()
	})
	return story, err
}

// meddler calls do when a line contains title.
type meddler struct {
	w     io.Writer
	title string
	do    func()
}

func (m *meddler) Write(b []byte) (int, error) {
	if m.title != "" && strings.Contains(string(b), m.title) {
		m.do()
	}
	return m.w.Write(b)
}

func TestDemoTellsTheWholeStory(t *testing.T) {
	story, err := runDemo(t, "", nil)
	if err != nil {
		t.Fatalf("%v\n%s", err, story)
	}
	story = strings.Join(strings.Fields(story), " ") // line breaks do not matter
	// The story must match these patterns in this order.
	for _, want := range []string{
		`alder listens on 10\.0\.0\.1:7946; it will be the seed`,
		`Each of them knows only itself`,
		`birch, cedar, elm, fir, holly, larch and maple have joined through alder`,
		`all 8 know all 8`,
		`cedar sends the event "deploy" with the payload "v42"`,
		`all 7 others have heard it`,
		`elm changes its tags from role=worker to role=leader`,
		`all 7 others have them`,
		`elm sends the query "load" to the members with role=worker`,
		`7 of 7 answered in .*: alder \d+%, birch`,
		`fir leaves gracefully`,
		`all 7 others know that it left`,
		`hazel, a child process on 10\.0\.0\.9:7946, is known to all`,
		`hazel is killed`,
		`all 7 survivors know, after [\d.]+m?s`,
		`v0\.7\.0 takes 5s or more.* make -C test crash`,
		`What Explain\("hazel"\) says on \w+`,
		`\dm?s its connection to this node ended without a close notification`,
		`\dm?s failed`,
		`alder 10\.0\.0\.1:7946 alive role=worker 7 of 7`,
		`elm 10\.0\.0\.4:7946 alive role=leader 7 of 7`,
		`fir 10\.0\.0\.5:7946 left role=worker 0 of 7`,
		`hazel 10\.0\.0\.9:7946 failed role=worker 0 of 7`,
		`All 9 steps happened as they should`,
	} {
		at := regexp.MustCompile(want).FindStringIndex(story)
		if at == nil {
			t.Fatalf("missing, or not in its place: %s\nthe rest of the story is\n%s", want, story)
		}
		story = story[at[1]:]
	}
}

func TestDemoLinesFitTheScreen(t *testing.T) {
	story, err := runDemo(t, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(story) {
		if len(line) > 81 { // 80 columns and the newline
			t.Errorf("%d columns: %s", len(line)-1, line)
		}
	}
}

func TestDemoFailsWhenAStepDoesNotHappen(t *testing.T) {
	for _, tc := range []struct {
		name, title string
		meddle      func(*memberlisttest.Network)
		want        string
	}{
		{"the seed cannot be reached", "they find each other",
			func(n *memberlisttest.Network) { n.Cut("birch", "alder") },
			"birch could not join"},
		{"an event does not arrive", "one sends an event",
			func(n *memberlisttest.Network) { n.Cut(memberlisttest.Any, "maple") },
			"maple did not hear it"},
		{"tags do not arrive", "one changes its tags",
			func(n *memberlisttest.Network) { n.Cut(memberlisttest.Any, "larch") },
			"larch did not learn of the new tags"},
		{"an answer does not arrive", "one asks",
			func(n *memberlisttest.Network) { n.Cut("holly", memberlisttest.Any) },
			"holly did not answer"},
		{"a leave message does not arrive", "one leaves",
			func(n *memberlisttest.Network) { n.Cut("fir", memberlisttest.Any) },
			"not that it left|did not learn that it left|could not leave"},
		{"a survivor does not notice the crash", "that process is killed",
			func(n *memberlisttest.Network) { n.Pause("maple") },
			"maple did not find out"},
		{"the survivors disagree", "do the others agree",
			func(n *memberlisttest.Network) { n.Cut("maple", memberlisttest.Any); time.Sleep(time.Minute) },
			"lists .*, but .* are running"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			story, err := runDemo(t, tc.title, tc.meddle)
			if err == nil {
				t.Fatalf("the demo did not fail:\n%s", story)
			}
			if !regexp.MustCompile(`FAILED: .*(` + tc.want + `)`).MatchString(strings.Join(strings.Fields(story), " ")) {
				t.Errorf("want %q after FAILED in\n%s", tc.want, story)
			}
			if strings.Contains(story, "as they should") {
				t.Error("a failed demo claims success")
			}
		})
	}
}
