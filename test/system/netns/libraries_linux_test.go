package netns

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/swimguard/memberlist/test/internal/program"
)

// library names a build of program.Member.
type library string

const (
	ours     library = "ours"
	original library = "v0.7.0"
)

// path is beside the agent, so that the tests find it inside their namespaces.
func (l library) path(agent string) string { return filepath.Join(filepath.Dir(agent), string(l)) }

// buildMembers builds the member on each library.
func buildMembers(agent string) error {
	flags := map[library][]string{ours: nil, original: {program.Original()}}
	for l := range flags {
		member := program.Build(program.Member, append(flags[l], "-buildvcs=false", "-ldflags=-s -w")...)
		if err := os.Link(member, l.path(agent)); err != nil {
			return err
		}
	}
	return nil
}

// bothLibraries are the columns of a comparison.
var bothLibraries = []library{ours, original}

// settleTime lets members that know each other open their idle connections: one in each second, and
// one more attempt. Tests cannot count the idle connections instead, because the number depends on
// the deployment.
const settleTime = 4 * time.Second

// clustersStarting limits how many clusters start at the same time, because many starts would stall
// the members that already run.
var clustersStarting = make(chan struct{}, 2)

// newSites makes a network with a member on every host, and waits until all know each other. The last
// hosts are the victims: they get the deployment, and newSites returns their sites.
func newSites(t *testing.T, l library, members, victims int, deploy deployment) (*network, []*site) {
	t.Helper()
	clustersStarting <- struct{}{}
	defer func() { <-clustersStarting }()
	nw := newNetwork(t, members, onlyIPv4)
	var sites []*site
	var earlier []string
	first := len(nw.hosts) - victims
	for i, h := range nw.hosts {
		s := newSite(h)
		if i >= first {
			deploy(s)
			sites = append(sites, s)
		}
		args := []string{"-name", h.name(), "-bind", s.bind, "-advertise", s.advertise, "-memory", strconv.Itoa(s.mebibytes)}
		h.launch(s.inner, l.path(os.Getenv(agentVar)), append(args, earlier...))
		earlier = append(earlier, fmt.Sprint(s.advertise, ":7946"))
	}
	nw.know(failTime, nw.hosts, nw.everybody())
	return nw, sites
}
