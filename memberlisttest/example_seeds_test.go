package memberlisttest_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// replica is the service under test. It joins and leaves by itself.
type replica struct{ list *memberlist.Memberlist }

func startReplica(conf *memberlist.Config, seeds []string) (*replica, error) {
	list, err := memberlist.Create(conf)
	if err != nil {
		return nil, err
	}
	if _, err := list.Join(seeds); err != nil {
		return nil, errors.Join(err, list.Shutdown())
	}
	return &replica{list: list}, nil
}

func (r *replica) Memberlist() *memberlist.Memberlist { return r.list }

func (r *replica) Shutdown() error {
	err := r.list.Leave(5 * time.Second)
	return errors.Join(err, r.list.Shutdown())
}

func testRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterWithSeeds(t, 3, startReplica)

		c.Stop("n3") // calls its Shutdown
		c.Wait()
		if n := c.Member("n1").list.NumMembers(); n != 2 {
			t.Errorf("n1 lists %d members, want 2", n)
		}

		c.Restart("n3") // calls startReplica again
		c.Wait()        // fails the test unless all three list each other
	})
}

func ExampleNewClusterWithSeeds() {
	// An example has no *testing.T. In your package, name this function TestRestart.
	_ = testRestart
}
