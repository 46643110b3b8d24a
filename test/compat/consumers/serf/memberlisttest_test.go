package serf

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

type service struct{ list *memberlist.Memberlist }

func (s service) Memberlist() *memberlist.Memberlist { return s.list }

func TestClusterToleratesRestartsAsTheProgramDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewCluster(t, 3, nil)
		c.Kill("n3")
		time.Sleep(3 * time.Second)
		if got := c.Member("n1").NumMembers(); got != 3 {
			t.Errorf("%d members within the tolerance", got)
		}
	})
}

func TestClusterKeepsTheSettingsForFastReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterOf(t, 3, func(conf *memberlist.Config) (service, error) {
			conf.RestartTolerance, conf.FlapHold = 0, 0
			list, err := memberlist.Create(conf)
			return service{list}, err
		})
		c.Kill("n3")
		time.Sleep(time.Second)
		if got := c.Member("n1").list.NumMembers(); got != 2 {
			t.Errorf("%d members a second after the kill", got)
		}
	})
}
