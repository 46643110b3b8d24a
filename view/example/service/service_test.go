// Package service has the service and the tests of docs/testing.md.
package service

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/ring"
	"github.com/swimguard/memberlist/seeds"
)

type service struct {
	list   *memberlist.Memberlist
	shards *ring.Ring
}

func newService(conf *memberlist.Config, join []string) (*service, error) {
	source, err := seeds.Parse(join...)
	if err != nil {
		return nil, err
	}
	list, err := memberlist.Create(conf)
	if err != nil {
		return nil, err
	}
	go seeds.Follow(context.Background(), list, source) // ends with list
	return &service{list, ring.New(list, ring.Options{})}, nil
}

func (s *service) Memberlist() *memberlist.Memberlist {
	return s.list
}

func (s *service) Close() error {
	return errors.Join(s.list.Leave(5*time.Second), s.list.Shutdown())
}

func TestJoinAndLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterWithSeeds(t, 3, newService) // fails unless all join
		c.Stop("n3")                                              // calls Close
		c.Wait()
		if n3, _ := c.Member("n1").list.Explain("n3"); n3.State != memberlist.StateLeft {
			t.Errorf("n3 is %v, but should have left", n3.State)
		}
	})
}

func TestPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterWithSeeds(t, 5, newService)
		ownerAt := func(name string) string { return c.Member(name).shards.Owner("figs").Name }

		c.Network.Partition([]string{"n1", "n2"}, []string{"n3", "n4", "n5"})
		c.Wait() // until each side lists only its own members
		if ownerAt("n1") == ownerAt("n5") {
			t.Error("one side cannot reach its owner")
		}

		c.Network.Heal()
		c.Wait()
		if ownerAt("n1") != ownerAt("n5") {
			t.Error("the key still has two owners")
		}
	})
}
