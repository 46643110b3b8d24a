package netns

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

// library names a build of ../member. The builds lie beside the agent.
type library string

const (
	ours      library = "ours"
	original  library = "v0.7.0"
	release   library = "7efac4d" // a released commit, which takes the end of any wire for evidence
	smallMark library = "b868bd8" // a released commit, which marks its wires with a segment size of 500
)

// buildMembers builds ../member into dir. Only the full form builds the releases.
func buildMembers(dir string) error {
	source, err := os.ReadFile("member/main.go")
	if err != nil {
		return err
	}
	moved := filepath.Join(dir, "member.go")
	source = bytes.ReplaceAll(source, []byte(`"github.com/hashicorp/memberlist"`), []byte(`"github.com/swimguard/memberlist"`))
	if err := os.WriteFile(moved, source, 0o600); err != nil {
		return err
	}
	build := func(l library, module, what string) *exec.Cmd {
		return exec.Command("go", "build", "-C", module, "-buildvcs=false", "-ldflags=-s -w", "-o", filepath.Join(dir, string(l)), what)
	}
	steps := []*exec.Cmd{build(ours, "../../..", moved), build(original, ".", "./member")}
	if *mode == modeFull {
		for _, l := range []library{release, smallMark} {
			archive, tree := filepath.Join(dir, "release.tar"), "source-"+string(l)
			steps = append(steps,
				exec.Command("git", "-C", "../../..", "archive", "--prefix="+tree+"/", "-o", archive, string(l)),
				exec.Command("tar", "-C", dir, "-xf", archive),
				build(l, filepath.Join(dir, tree), moved))
		}
	}
	for _, step := range steps {
		if _, err := output(step); err != nil {
			return err
		}
	}
	return nil
}

// lineup says which libraries the members of a cluster use.
type lineup struct {
	name      string
	victims   library // the members that a scenario hits
	even, odd library // the other members, by the number of their host
}

func only(l library) lineup { return lineup{string(l), l, l, l} }

var mixedLineups = []lineup{
	{"ours-in-mixed", ours, ours, release},
	{"7efac4d-among-ours", release, ours, ours},
}

// settleTime lets members that know each other open their wires: one in each second, and one more
// attempt. Tests cannot count the wires instead, because the number depends on the deployment.
const settleTime = 4 * time.Second

// clustersStarting limits how many clusters start at the same time, because many starts would stall
// the members that already run.
var clustersStarting = make(chan struct{}, 2)

// newSites makes a network with a member on every host, and waits until all know each other. The last
// hosts are the victims: they get the deployment, and newSites returns their sites.
func newSites(t *testing.T, l lineup, members, victims int, deploy deployment) (*network, []*site) {
	t.Helper()
	clustersStarting <- struct{}{}
	defer func() { <-clustersStarting }()
	nw := newNetwork(t, members, onlyIPv4)
	var sites []*site
	var earlier []string
	first := len(nw.hosts) - victims
	for i, h := range nw.hosts {
		s := newSite(h)
		lib := []library{l.even, l.odd}[h.number%2]
		if i >= first {
			lib = l.victims
			deploy(s)
			sites = append(sites, s)
		}
		args := []string{"-name", h.name(), "-bind", s.bind, "-advertise", s.advertise, "-memory", strconv.Itoa(s.mebibytes)}
		h.launch(s.inner, filepath.Join(filepath.Dir(os.Getenv(agentVar)), string(lib)), append(args, earlier...))
		earlier = append(earlier, fmt.Sprint(s.advertise, ":7946"))
	}
	nw.know(failTime, nw.hosts, nw.everybody())
	return nw, sites
}
