package promises

import (
	"encoding/json"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/view"
)

// viewMembers are three voters and a member without a seat, whose file has fewer fields.
var viewMembers = []string{"a", "b", "c", "d"}

// viewContent is the contentFile of a group. Fields may be added, but none may change.
type viewContent struct {
	Written      time.Time
	Epoch, Token uint64
	Voters       []string
}

func TestStoredViewsOpenWhole(t *testing.T) {
	requireViews(t, theRelease(t))
	dirs, err := filepath.Glob("testdata/*/view")
	must(t, err)
	for _, dir := range dirs {
		var c viewContent
		must(t, json.Unmarshal([]byte(readFile(t, dir, contentFile)), &c))
		if len(c.Voters) != 3 {
			t.Fatalf("%s has the voters %v, want three", dir, c.Voters)
		}
		// With one voter away, the group needs the seats of both others.
		for _, away := range c.Voters {
			t.Run(dir+" without "+away, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { openViews(t, dir, c, away) })
			})
		}
	}
}

// requireViews checks that the release has a group's files in testdata. With -write, today's module
// writes them, provided that this module is the release's.
func requireViews(t *testing.T, release *tree) {
	dir := filepath.Join("testdata", release.name, "view")
	if _, err := os.Stat(dir); err == nil {
		return
	}
	if !*write {
		t.Fatalf("the release has no files in %s. Write them once, and commit them:\n\tgo test -C test ./promises -run TestStored -write", dir)
	}
	if _, err := git("diff", "--quiet", release.name, "--", "view/*.go"); err != nil {
		t.Fatalf("the module view has changed since %s, so write %s in a checkout of that commit: %v", release.name, dir, err)
	}
	must(t, os.Mkdir(dir, 0o755)) // fails until TestStoredFilesOpenWhole has written the release's folder
	fresh, now := t.TempDir(), time.Now()
	synctest.Test(t, func(t *testing.T) { writeViews(t, fresh, now) })
	must(t, os.CopyFS(dir, os.DirFS(fresh)))
}

func writeViews(t *testing.T, dir string, now time.Time) {
	time.Sleep(time.Until(now.Add(-time.Hour))) // an epoch is a time
	live := t.TempDir()
	lists, groups := startViews(t, live, viewMembers, len(viewMembers))
	joinViews(t, lists, groups)
	groups[3].SetStandby(true)
	must(t, groups[0].Advance(t.Context(), 1<<52))
	time.Sleep(time.Second)
	c := viewContent{Written: now.UTC().Truncate(time.Second), Token: joinViews(t, lists, groups)}
	synctest.Wait()
	c.Epoch, c.Voters = groups[0].View().Epoch, voterNames(groups[0])
	for _, name := range viewMembers {
		writeFile(t, dir, name+"/view", readFile(t, live, name+"/view"))
	}
	text, err := json.MarshalIndent(c, "", "\t")
	must(t, err)
	writeFile(t, dir, contentFile, string(text)+"\n")
}

// openViews starts the members with Expect 0, so that only their files can give them a leader.
func openViews(t *testing.T, dir string, c viewContent, away string) {
	time.Sleep(time.Until(c.Written))
	live := t.TempDir()
	names := slices.DeleteFunc(slices.Clone(viewMembers), func(name string) bool { return name == away })
	for _, name := range names {
		writeFile(t, live, name+"/view", readFile(t, dir, name+"/view"))
	}
	lists, groups := startViews(t, live, names, 0)
	synctest.Wait()
	for i, g := range groups {
		if epoch, voters := g.Status().Epoch, voterNames(g); epoch != c.Epoch || !slices.Equal(voters, c.Voters) {
			t.Errorf("%s alone knows the epoch %d and the voters %v, want %d and %v", names[i], epoch, voters, c.Epoch, c.Voters)
		}
	}
	token := joinViews(t, lists, groups)
	if epoch := groups[0].View().Epoch; epoch != c.Epoch || token <= c.Token {
		t.Errorf("the leader has the epoch %d and the token %d, want %d and more than %d", epoch, token, c.Epoch, c.Token)
	}
}

func startViews(t *testing.T, dir string, names []string, expect int) (lists []*memberlist.Memberlist, groups []*view.Group) {
	network := memberlisttest.New(memberlisttest.Options{})
	t.Cleanup(network.Close)
	for _, name := range names {
		conf := memberlist.DefaultLANConfig()
		conf.Name, conf.Transport, conf.LogOutput = name, network.Transport(name), io.Discard
		list, err := memberlist.Create(conf)
		must(t, err)
		t.Cleanup(func() { list.Shutdown() })
		g, err := view.Start(list, view.Config{Expect: expect, Dir: filepath.Join(dir, name), Zone: "zone-" + name, Slog: slog.New(slog.DiscardHandler)})
		must(t, err)
		t.Cleanup(func() { g.Shutdown() })
		lists, groups = append(lists, list), append(groups, g)
	}
	return lists, groups
}

// joinViews waits until all members have a lease and one of them leads. It returns that leader's token.
func joinViews(t *testing.T, lists []*memberlist.Memberlist, groups []*view.Group) (token uint64) {
	for _, list := range lists[1:] {
		_, err := list.Join([]string{lists[0].LocalNode().Address()})
		must(t, err)
	}
	testkit.Await(t, "a whole group", time.Second, patience, func() (any, bool) {
		for _, g := range groups {
			if s := g.Status(); s.Members != len(groups) || s.LeaseLeft == 0 || s.Spare != 1 {
				return s, false
			}
			if own, ok := g.Owns(view.Leadership); ok {
				token = own
			}
		}
		return "no leader", token != 0
	})
	return token
}

func voterNames(g *view.Group) (names []string) {
	for _, v := range g.Status().Voters {
		names = append(names, v.Name)
	}
	slices.Sort(names)
	return names
}
