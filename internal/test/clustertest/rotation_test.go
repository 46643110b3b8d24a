package clustertest

import (
	"context"
	"fmt"
	"log"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func (c *cluster) readiness() *memberlist.Readiness {
	c.t.Helper()
	r, err := c.members[0].Readiness(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

func TestRotationNamesAbsentMembers(t *testing.T) {
	var logged lines
	var added atomic.Int32
	inCluster(t, 6, func(conf *memberlist.Config) {
		conf.Logger = log.New(&logged, "", 0)
		conf.KeySource = func(context.Context) ([][]byte, error) {
			return [][]byte{[]byte("an old key of 16"), []byte("a new key of 16B")}[:1+added.Load()], nil
		}
	}, func(t *testing.T, c *cluster) {
		absent := func(want string) {
			t.Helper()
			if r := c.readiness(); fmt.Sprint(r.Lost, r.Left) != want {
				t.Errorf("lost %v, left %v, want %s", r.Lost, r.Left, want)
			}
		}
		for range 2 {
			m := c.remove(4)
			m.Leave(0)
			m.Shutdown()
		}
		c.crash(3)
		c.settle(5 * time.Minute)
		absent("[m03] [m04 m05]")
		added.Store(1)
		c.settle(2 * time.Minute)
		c.start("m04", c.network.Transport("m04"))
		c.untilAllSee(repairTime, 4)
		c.members[0].Forget("m05")
		absent("[m03] []")
	})
	if n := strings.Count(strings.Join(logged.text, ""), "Absent during this change of keys: m03, m04, m05."); n != 3 {
		t.Errorf("%d lines name the absent members, want one from each of 3 nodes", n)
	}
}

func TestReadinessFollowsAChangeOfAuthority(t *testing.T) {
	next := public(keyOf("next", 0))
	bothTrusted := func(name string) *memberlist.Identity {
		id := authorityRequired.identity(name, 0)
		id.Authorities = append(id.Authorities, next)
		return id
	}
	inCluster(t, 3, func(conf *memberlist.Config) { conf.Identity = bothTrusted(conf.Name) }, func(t *testing.T, c *cluster) {
		c.settle(time.Minute)
		c.remove(2).Shutdown()
		id := bothTrusted("m02")
		id.Certificate = certify("next", "m02", keyOf("m02", 0), time.Hour)
		if err := c.startWith("m02", id, c.network.Transport("m02")).join(c.members[1]); err != nil {
			t.Fatal(err)
		}
		c.settle(gossipTime)
		if a := c.readiness().Authorities; len(a) != 2 || !a[1].Key.Equal(next) || fmt.Sprint(a[0].Certified, a[1].Certified) != "[m00 m01] [m02]" {
			t.Errorf("Authorities = %v", a)
		}
	})
}

func TestRotationNamesTheLatestAbsentMembers(t *testing.T) {
	var logged lines
	var added atomic.Int32
	inCluster(t, 9, func(conf *memberlist.Config) {
		conf.Logger = log.New(&logged, "", 0)
		conf.KeySource = func(context.Context) ([][]byte, error) {
			return [][]byte{[]byte("an old key of 16"), []byte("a new key of 16B")}[:1+added.Load()], nil
		}
	}, func(t *testing.T, c *cluster) {
		for range 6 {
			m := c.remove(2)
			m.Leave(0)
			m.Shutdown()
			c.settle(5 * time.Second)
		}
		c.crash(2)
		c.settle(2 * time.Minute)
		added.Store(1)
		c.settle(2 * time.Minute)
	})
	if text := strings.Join(logged.text, ""); !strings.Contains(text, "keys: m04, m05, m06, m07, m08 and 2 more.") {
		t.Errorf("the last five are not named:\n%s", text)
	}
}
