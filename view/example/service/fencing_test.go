package service

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
	"github.com/swimguard/memberlist/view"
)

// store stands for a database that all members write to.
type store struct {
	mu      sync.Mutex
	highest uint64
	value   string
}

func (s *store) Write(token uint64, value string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if token < s.highest {
		return errors.New("the fencing token is too old")
	}
	s.highest = token
	s.value = value
	return nil
}

func (s *store) Value() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.value
}

// worker is a service whose leader writes its name to a store.
type worker struct {
	*service
	group *view.Group
}

func newWorker(conf *memberlist.Config, join []string, write func(token uint64, value string) error) (*worker, error) {
	s, err := newService(conf, join)
	if err != nil {
		return nil, err
	}
	group, err := view.Start(s.list, view.Config{Expect: 3, Slog: slog.New(slog.NewTextHandler(conf.LogOutput, nil))})
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	go group.Lead(context.Background(), func(_ context.Context, token uint64) error {
		return write(token, conf.Name)
	})
	return &worker{s, group}, nil
}

func (w *worker) Close() error {
	return errors.Join(w.group.Leave(context.Background()), w.group.Shutdown(), w.service.Close())
}

func TestStoreRefusesAnOldLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var db store
		var writes atomic.Int32
		frozen := make(chan string, 1)
		result := make(chan error, 1)
		held, release := context.WithCancel(t.Context())
		defer release()
		c := memberlisttest.NewClusterWithSeeds(t, 3, func(conf *memberlist.Config, join []string) (*worker, error) {
			return newWorker(conf, join, func(token uint64, value string) error {
				if writes.Add(1) > 1 {
					return db.Write(token, value)
				}
				frozen <- conf.Name // the first leader freezes just before its write
				<-held.Done()
				err := db.Write(token, value)
				result <- err
				return err
			})
		})
		time.Sleep(30 * time.Second)
		if len(frozen) == 0 {
			t.Fatal("nobody leads")
		}
		c.Network.Pause(<-frozen)
		time.Sleep(30 * time.Second)
		if db.Value() == "" {
			t.Fatal("no other member has taken over")
		}

		release()
		if err := <-result; err == nil {
			t.Error("the store has accepted the old leader's write")
		}
	})
}
