package view_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/view"
)

func (c *cluster) refuses(list *memberlist.Memberlist, conf view.Config, why string) {
	c.Helper()
	if _, err := view.Start(list, conf); err == nil || !strings.Contains(err.Error(), why) {
		c.Errorf("%v, want %q", err, why)
	}
}

func TestStartRefusesWrongSettings(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		list := c.start("m").list
		for why, conf := range map[string]view.Config{
			"Expect is -1": {Expect: -1}, "Lease is 3ns": {Lease: 3}, "Lease is 1h": {Lease: time.Hour},
			"Voters is 4": {Voters: 4}, "Voters is -1": {Voters: -1}, "Voters is 9": {Voters: 9},
			"Zone has 256": {Zone: strings.Repeat("z", 256)}, "channel": {},
		} {
			c.refuses(list, conf, why)
		}
		c.refuses(nil, c.conf, "needs a Memberlist")
	})
}

func TestStartWarnsWithoutAKey(t *testing.T) {
	for _, key := range [][]byte{nil, bytes.Repeat([]byte("k"), 32)} {
		inBubble(t, 2, func(c *cluster) {
			c.adjust = func(lc *memberlist.Config, _ *view.Config) { lc.SecretKey = key }
			c.boot(2)
			if c.logged("WARN") != (key == nil) {
				c.Errorf("with a key of %d bytes: the log must have a warning exactly if there is no key:\n%s", len(key), c.log.String())
			}
		})
	}
}

func TestStartRefusesAFileThatItCannotTrust(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		c.conf.Dir = filepath.Join(c.TempDir(), "new folder")
		c.boot(1)
		m, other, path := c.members[0], c.create(c.listConfig("other")), filepath.Join(c.conf.Dir, "view")
		c.refuses(other, c.conf, "is in use")
		c.check(m.Shutdown())
		c.refuses(other, c.conf, `belongs to the member "m0"`)
		good, err := os.ReadFile(path)
		c.check(err)
		if info, _ := os.Stat(path); info.Mode() != 0o600 && runtime.GOOS != "windows" {
			c.Errorf("the file has the mode %v, want 0600", info.Mode())
		}
		for i := range good {
			flipped := bytes.Clone(good)
			flipped[i] ^= 4
			for _, bad := range [][]byte{good[:i], flipped} {
				c.check(os.WriteFile(path, bad, 0o600))
				c.refuses(m.list, c.conf, "delete it")
			}
		}
		// A crash in a write leaves the old file, and a part of the new one.
		c.check(errors.Join(os.WriteFile(path, good, 0o600), os.WriteFile(path+".new", good[:9], 0o600)))
		before := m.View()
		m.Group, err = view.Start(m.list, c.conf)
		c.check(err)
		defer m.Shutdown()
		c.within(4500*ms, "a leader", c.whole)
		if m.View().Epoch != before.Epoch {
			c.Error("the state is lost")
		}
	})
}

func TestVoterThatCannotWriteDecidesNothing(t *testing.T) {
	inBubble(t, 1, func(c *cluster) {
		c.conf.Dir = c.TempDir()
		c.boot(1)
		m, obstacle := c.members[0], filepath.Join(c.conf.Dir, "view.new")
		time.Sleep(lease)
		c.check(os.MkdirAll(filepath.Join(obstacle, "x"), 0o700))
		c.conf.Dir = ""
		c.start("new")
		time.Sleep(3 * lease)
		if m.View().Number != 1 {
			c.Fatalf("view number = %d, want 1 while the voter cannot write", m.View().Number)
		}
		if m.Status().StoreError == "" {
			c.Fatal("StoreError is empty, want the error of the write")
		}
		if !c.logged("cannot write") {
			c.Fatalf("the log lacks \"cannot write\":\n%s", c.log.String())
		}
		c.check(os.RemoveAll(obstacle))
		c.within(2*lease, "the view", c.whole)
	})
}
