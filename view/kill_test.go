package view_test

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/view"
)

// gracefulMember waits for a load balancer, and then closes in the order of the guide.
type gracefulMember struct {
	list     *memberlist.Memberlist
	group    *view.Group
	delay    time.Duration
	jobEnded chan error
	inLeave  atomic.Int64 // the time that Close has spent in the Leave of list
}

func (m *gracefulMember) Memberlist() *memberlist.Memberlist { return m.list }

func (m *gracefulMember) Close() error {
	time.Sleep(m.delay)
	groupErr := errors.Join(m.group.Leave(context.Background()), m.group.Shutdown())
	began := time.Now()
	listErr := m.list.Leave(5 * time.Second)
	m.inLeave.Store(int64(time.Since(began)))
	return errors.Join(groupErr, listErr)
}

func startGraceful(conf *memberlist.Config, dir string, delay time.Duration) (*gracefulMember, error) {
	list, err := memberlist.Create(conf)
	if err != nil {
		return nil, err
	}
	group, err := view.Start(list, view.Config{Expect: 3, Dir: filepath.Join(dir, conf.Name), Slog: slog.New(slog.DiscardHandler)})
	if err != nil {
		return nil, err
	}
	m := &gracefulMember{list: list, group: group, delay: delay, jobEnded: make(chan error, 10)}
	go group.Lead(context.Background(), func(ctx context.Context, _ uint64) error {
		<-ctx.Done()
		m.jobEnded <- context.Cause(ctx)
		return nil
	})
	return m, nil
}

func TestKilledLeaderHandsNothingOver(t *testing.T) {
	type cluster = memberlisttest.Cluster[*gracefulMember]
	for name, start := range map[string]func(t *testing.T, dir string) *cluster{
		"NewClusterOf": func(t *testing.T, dir string) *cluster {
			return memberlisttest.NewClusterOf(t, 3, func(conf *memberlist.Config) (*gracefulMember, error) {
				return startGraceful(conf, dir, 0)
			})
		},
		"NewClusterWithSeeds and a slow Close": func(t *testing.T, dir string) *cluster {
			return memberlisttest.NewClusterWithSeeds(t, 3, func(conf *memberlist.Config, seeds []string) (*gracefulMember, error) {
				m, err := startGraceful(conf, dir, 10*time.Second)
				if err == nil {
					_, err = m.list.Join(seeds)
				}
				return m, err
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := start(t, t.TempDir())
				time.Sleep(30 * time.Second)
				name := c.Member("n1").group.View().Leader
				leader := c.Member(name)
				began := time.Now()
				c.Kill(name)
				c.Restart(name)
				if cause := <-leader.jobEnded; cause != memberlist.ErrShutdown {
					t.Errorf("the job has ended with %v", cause)
				}
				inLeave := time.Duration(leader.inLeave.Load()) // NewClusterOf waits for that
				if took := time.Since(began) - inLeave; took > 100*time.Millisecond {
					t.Errorf("the restart has taken %v, and %v in Leave", took, inLeave)
				}
			})
		})
	}
}
