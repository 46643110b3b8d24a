package promises

import (
	"io"
	"path/filepath"
	"testing"

	"github.com/swimguard/memberlist"
)

// The agent of a release takes in records that announce a channel, also signed ones, and passes them on.
func TestChannelsMeetThroughRelease(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, release *tree) {
		t.Run("open", func(t *testing.T) { meetThrough(t, release, false) })
		if release.agentHas(t, "identity") {
			t.Run("signed", func(t *testing.T) { meetThrough(t, release, true) })
		}
	})
}

func meetThrough(t *testing.T, release *tree, signed bool) {
	dir := t.TempDir()
	var flags []string
	if signed {
		flags = append(flags, "-identity", "old.pem", "-require-identity")
	}
	if release.agentHas(t, "plain") {
		flags = append(flags, "-plain")
	}
	old := release.start(t, dir, "old", flags...)
	channels, heard := map[string]*memberlist.Channel{}, new(syncBuffer)
	for _, name := range []string{"a", "b"} {
		c := memberlist.DefaultLANConfig()
		c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, "127.0.0.1", 0, io.Discard
		if signed {
			id, err := memberlist.IdentityFile(filepath.Join(dir, name+".pem"))
			must(t, err)
			c.Identity = id
		}
		m, err := memberlist.Create(c)
		must(t, err)
		defer m.Shutdown()
		channels[name], err = m.OpenChannel(func(msg []byte) { heard.Write(msg) })
		must(t, err)
		_, err = m.Join([]string{old.addr})
		must(t, err)
		old.await(t, "the join of "+name, func() bool { return old.lastEvent(name) != nil })
	}
	want := ""
	for _, way := range [][2]string{{"a", "b"}, {"b", "a"}} {
		from, to := channels[way[0]], way[1]
		old.await(t, "the flag of "+to, func() bool { return from.Reaches(to) })
		must(t, from.Send(&memberlist.Node{Name: to}, []byte(to)))
		want += to
		old.await(t, "the message for "+to, func() bool { return heard.String() == want })
		if from.Reaches("old") {
			t.Errorf("%v has a channel", old)
		}
	}
}
