package memberlisttest_test

import (
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/ring"
)

// docs/testing.md shows this test.
func TestCrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewCluster(t, 3, nil)
		c.Kill("n3")
		c.Wait() // until all lists agree
		if _, ok := c.Member("n1").Member("n3"); ok {
			t.Error("n1 still lists n3")
		}
	})
}

type service struct {
	list   *memberlist.Memberlist
	shards *ring.Ring
}

func newService(conf *memberlist.Config) (*service, error) {
	list, err := memberlist.Create(conf)
	if err != nil {
		return nil, err
	}
	return &service{list, ring.New(list, ring.Options{})}, nil
}

func (s *service) Memberlist() *memberlist.Memberlist {
	return s.list
}

func TestKeysMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterOf(t, 5, newService)
		ownerAt := func(name string) string { return c.Member(name).shards.Owner("figs").Name }

		owner := ownerAt("n1")
		c.Kill(owner)
		c.Wait()
		for _, s := range c.Members() {
			if s.shards.Owner("figs").Name == owner {
				t.Error("a killed member owns the key")
			}
		}
		c.Restart(owner)
		c.Wait()

		c.Network.Partition([]string{"n1", "n2"}, []string{"n3", "n4", "n5"})
		c.Wait() // until each side lists only its own members
		if ownerAt("n1") == ownerAt("n5") {
			t.Error("one side cannot reach its owner")
		}

		c.Network.Heal()
		c.Wait()
		if ownerAt("n1") != owner || ownerAt("n5") != owner {
			t.Error("the key has not returned to its owner")
		}
	})
}
