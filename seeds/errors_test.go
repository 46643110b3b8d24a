package seeds

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestReadinessFollowsTheKindOfADialError(t *testing.T) {
	for err, want := range map[error]bool{
		&net.OpError{Op: "dial", Err: syscall.ENETUNREACH}: true,
		fmt.Errorf("relay: %w", syscall.ECONNREFUSED):      true,
		fmt.Errorf("relay: %w", syscall.ENETUNREACH):       true,
		fmt.Errorf("handshake with timeout-1: %w", io.EOF): false,
		errors.New("the handshake has failed"):             false,

		// A program's own transport may keep only the text.
		&net.OpError{Op: "socks connect", Err: errors.New("unknown error connection refused")}: true,
		errors.New("connect: no route to host"):                                                true,
		errors.New("dial tcp: i/o timeout"):                                                    true,
		errors.New("dial tcp: connection refused"):                                             true,
	} {
		inWorld(t, func(w *world) {
			list := w.start(0, withBalancer(func() (int, error) { return 0, err }))
			ready := w.followUntilReady(list, addressOf(0), balancer)
			time.Sleep(75 * time.Second)
			if ready.Load() != want {
				w.t.Errorf("%v: ready is %v", err, ready.Load())
			}
		})
	}
}

func TestFirstNodeIsReadyOnAMockNetwork(t *testing.T) {
	inWorld(t, func(w *world) {
		network := new(memberlist.MockNetwork)
		list := w.start(0, func(c *memberlist.Config) { c.Transport = network.NewTransport("first") })
		ready := w.followUntilReady(list, list.LocalNode().Address(), "127.0.0.2:9")
		time.Sleep(75 * time.Second)
		if !ready.Load() {
			w.t.Error("not ready:", list.Status())
		}
	})
}

type refuser struct{ error }

func (r refuser) NotifyMerge([]*memberlist.Node) error { return r.error }

func TestTextOfARefusalDoesNotPassForAClosedPort(t *testing.T) {
	inWorld(t, func(w *world) {
		w.start(2)
		w.start(1, func(c *memberlist.Config) { c.Merge = refuser{errors.New("asking the registry: connection refused")} })
		list := w.start(0)
		w.follow(list, fixed(addressOf(1), addressOf(2)))
		w.expectProblem(3*time.Minute, "seed-missing", list)
	})
}

func TestJoinOfAnHTTPSPortListsThatCause(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	conf := memberlist.DefaultLocalConfig()
	conf.BindAddr, conf.BindPort, conf.LogOutput = "127.0.0.1", 0, io.Discard
	list, err := memberlist.Create(conf)
	if err != nil {
		t.Fatal(err)
	}
	defer list.Shutdown()
	_, err = list.Join([]string{server.Listener.Addr().String()})
	if err == nil || !strings.Contains(err.Error(), "such as HTTPS") {
		t.Error(err)
	}
}
