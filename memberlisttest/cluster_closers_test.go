package memberlisttest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// app is a service without a closer. The types that embed it note the calls of theirs.
type app struct {
	*service
	calls []string
}

func (a *app) note(method string) error {
	a.calls = append(a.calls, method)
	return nil
}

func (a *app) leave(method string) error {
	return errors.Join(a.note(method), a.list.Leave(time.Second), a.list.Shutdown())
}

type shutdownOverServer struct {
	*app
	*http.Server
}

func (s shutdownOverServer) Shutdown(context.Context) error { return s.leave("Shutdown") }

type closeOverServer struct {
	*app
	*http.Server
}

func (s closeOverServer) Close(context.Context) error { return s.leave("Close") }

type abruptClose struct{ *app }

func (s abruptClose) Shutdown(context.Context) error { return s.leave("Shutdown") }
func (s abruptClose) Close() error                   { return s.note("Close") }

type leavingClose struct{ *app }

func (s leavingClose) Shutdown(context.Context) error { return s.note("Shutdown") }
func (s leavingClose) Close() error                   { return s.leave("Close") }

type closeOverShutdown struct{ abruptClose }

func (s closeOverShutdown) Close() error { return s.leave("outer Close") }

type shutdownOverClose struct{ leavingClose }

func (s shutdownOverClose) Shutdown(context.Context) error { return s.Close() }

type base struct{ *app }

func (s base) Shutdown() error { return s.leave("Shutdown") }

type closeOverBase struct{ base }

func (s closeOverBase) Close() error { return s.note("Close") }

func TestStopPrefersTheGracefulCloser(t *testing.T) {
	type member interface{ Memberlist() *memberlist.Memberlist }
	for _, tt := range []struct {
		wrap              func(*app) member
		atStop, otherwise string
	}{
		{func(a *app) member { return shutdownOverServer{a, new(http.Server)} }, "[Shutdown]", "[]"},
		{func(a *app) member { return closeOverServer{a, new(http.Server)} }, "[Close]", "[]"},
		{func(a *app) member { return abruptClose{a} }, "[Shutdown]", "[Close]"},
		{func(a *app) member { return &abruptClose{a} }, "[Shutdown]", "[Close]"},
		{func(a *app) member { return leavingClose{a} }, "[Shutdown Close]", "[Close]"},
		{func(a *app) member { return closeOverShutdown{abruptClose{a}} }, "[outer Close]", "[outer Close]"},
		{func(a *app) member { return shutdownOverClose{leavingClose{a}} }, "[Close]", "[Close]"},
		{func(a *app) member { return withoutShutdown{leavingClose{a}} }, "[Close]", "[Close]"},
		{func(a *app) member { return withoutClose{abruptClose{a}} }, "[Shutdown]", "[Shutdown]"},
		{func(a *app) member { return closeOverBase{base{a}} }, "[Shutdown]", "[Shutdown]"},
	} {
		t.Run(fmt.Sprintf("%T", tt.wrap(nil)), func(t *testing.T) {
			apps := map[string]*app{"n1": {}, "n2": {}, "n3": {}, "n4": {}}
			synctest.Test(t, func(t *testing.T) {
				c := memberlisttest.NewClusterWithSeeds(t, 4, func(conf *memberlist.Config, seeds []string) (_ member, err error) {
					a := apps[conf.Name]
					a.service, err = waitingFor(1)(conf, seeds)
					return tt.wrap(a), err
				})
				c.Stop("n2")
				c.Wait()
				if n2, _ := apps["n1"].list.Explain("n2"); n2.State != memberlist.StateLeft {
					t.Errorf("n2 is %v, but should have left", n2.State)
				}
				c.Kill("n3")
				apps["n4"].list.Shutdown() // as if the test had called the graceful method
				c.Stop("n4")
			})
			for name, want := range map[string]string{"n1": tt.otherwise, "n2": tt.atStop, "n3": tt.otherwise, "n4": tt.otherwise} {
				if got := fmt.Sprint(apps[name].calls); got != want {
					t.Errorf("%s: calls of %s, want %s", name, got, want)
				}
			}
		})
	}
}

func TestOwnDefaultsReplaceThoseOfTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterWithSeeds(t, 3, func(conf *memberlist.Config, seeds []string) (*service, error) {
			conf.UseDropInDefaults() // these hide a crash for four seconds
			return waitingFor(1)(ownDefaults(conf), seeds)
		})
		time.Sleep(30 * time.Second)
		c.Kill("n3")
		time.Sleep(2 * time.Second)
		if _, ok := c.Member("n1").list.Member("n3"); ok {
			t.Error("n1 still lists n3")
		}
	})
}
