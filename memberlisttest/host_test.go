package memberlisttest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestFaultsHitHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterWithSeeds(t, 3, newWebService)
		n1, n2 := &c.Member("n1").client, &c.Member("n2").client
		outside := &http.Client{Transport: &http.Transport{DialContext: c.Network.DialContext}, Timeout: time.Minute}
		expect := func(when string, want error, clients ...*http.Client) {
			t.Helper()
			for i, client := range clients {
				if _, err := client.Head("http://10.0.0.3/"); !errors.Is(err, want) {
					t.Errorf("%s, client %d: %v, want %v", when, i, err, want)
				}
			}
		}
		expect("at the start", nil, n1, n2, outside)
		c.Network.Partition([]string{"n1"}, []string{"n2", "n3"})
		expect("across a partition", context.DeadlineExceeded, n1, n1) // an open connection, and a new one
		expect("within a partition", nil, n2, outside)
		c.Network.Heal()
		c.Network.Pause("n3")
		expect("in a pause", context.DeadlineExceeded, n1, outside)
		c.Network.Resume("n3")
		expect("after a pause", nil, n1, outside)
		c.Kill("n3")
		expect("after a kill", syscall.ECONNREFUSED, n1, outside)
		killed := &c.Member("n3").client
		c.Restart("n3")
		expect("after a restart", nil, n1, outside)
		expect("from the killed process", net.ErrClosed, killed)
	})
}

func TestRequestOutlivesAStopButNotAKill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterWithSeeds(t, 3, newWebService)
		during := func(end func(string), name string) error {
			result := make(chan error)
			go func() {
				_, err := c.Member("n1").client.Head("http://" + name)
				result <- err
			}()
			synctest.Wait()
			end(name)
			return <-result
		}
		if err := during(c.Stop, "n2"); err != nil {
			t.Errorf("during Stop: %v", err)
		}
		if err := during(c.Kill, "n3"); !errors.Is(err, io.EOF) {
			t.Errorf("during Kill: %v", err)
		}
	})
}

// socketErrors causes the usual errors of sockets at ip, and says what each one matches.
func socketErrors(t *testing.T, ip string, listen func(string, string) (net.Listener, error), dial func(context.Context, string, string) (net.Conn, error)) (all []string) {
	note := func(_ any, err error) {
		var op *net.OpError
		if !errors.As(err, &op) {
			t.Fatalf("%s, step %d: %v is no OpError", ip, len(all), err)
		}
		causes := []error{syscall.EADDRINUSE, syscall.ECONNREFUSED, net.ErrClosed, context.Canceled, context.DeadlineExceeded}
		causes = slices.DeleteFunc(causes, func(cause error) bool { return !errors.Is(err, cause) })
		all = append(all, fmt.Sprintf("%s %v timeout=%v", op.Op, causes, op.Timeout()))
	}
	listener, err := listen("tcp", ip+":0")
	if err != nil {
		t.Fatal(err)
	}
	addr := listener.Addr().String()
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	expired, cancel := context.WithTimeout(t.Context(), -time.Second)
	defer cancel()
	note(listen("tcp", addr))
	note(listen("tcp", ip+":65536"))
	note(dial(cancelled, "tcp", addr))
	note(dial(expired, "tcp", addr))
	note(dial(t.Context(), "tcp", ip))
	note(dial(t.Context(), "pigeon", addr))
	listener.Close()
	note(dial(t.Context(), "tcp", addr))
	note(listener.Accept())
	note(nil, listener.Close())
	return all
}

func TestHostGivesTheErrorsOfRealSockets(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has other error numbers")
	}
	network := memberlisttest.New(memberlisttest.Options{})
	defer network.Close()
	host := memberlisttest.HostOf(&memberlist.Config{Transport: network.Transport("a")})
	got := socketErrors(t, "10.0.0.1", host.Listen, host.DialContext)
	want := socketErrors(t, "127.0.0.1", net.Listen, new(net.Dialer).DialContext)
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}

func TestPortsOfAHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hosts := map[string]*memberlisttest.Host{}
		c := memberlisttest.NewCluster(t, 2, func(conf *memberlist.Config) { hosts[conf.Name] = memberlisttest.HostOf(conf) })
		expect := func(what string, err, want error) {
			t.Helper()
			if !errors.Is(err, want) {
				t.Fatalf("%s: %v, want %v", what, err, want)
			}
		}
		_, err := hosts["n1"].Listen("tcp", ":7946")
		expect("the gossip port", err, syscall.EADDRINUSE)
		_, err = hosts["n1"].Listen("tcp", "n2:80")
		expect("the address of another member", err, syscall.EADDRNOTAVAIL)
		if _, err := c.Network.DialContext(t.Context(), "tcp", "n9:80"); !errors.As(err, new(*net.DNSError)) {
			t.Errorf("an unknown name: %v", err)
		}
		listener, err := hosts["n1"].Listen("tcp", "0.0.0.0:80")
		expect("a free port", err, nil)
		listener.Close()
		listener, err = hosts["n1"].Listen("tcp", "n1:80")
		expect("a port that was closed", err, nil)

		c.Network.Partition([]string{"n1"})
		_, err = hosts["n2"].DialContext(t.Context(), "tcp", "n1:81")
		expect("a closed port across a partition", err, os.ErrDeadlineExceeded)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		began := time.Now()
		_, err = hosts["n2"].DialContext(ctx, "tcp", "n1:80")
		expect("a cancelled dial", err, context.Canceled)
		if took := time.Since(began); took != time.Second {
			t.Errorf("the dial has ended after %v", took)
		}

		accepted := make(chan error)
		go func() {
			_, err := listener.Accept()
			accepted <- err
		}()
		synctest.Wait()
		c.Kill("n1")
		expect("Accept at a kill", <-accepted, net.ErrClosed)
		_, err = hosts["n1"].Listen("tcp", ":80")
		expect("Listen after a kill", err, net.ErrClosed)
	})
}

func TestWritesWaitForAFullBufferOrAKilledPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewCluster(t, 1, func(conf *memberlist.Config) { memberlisttest.HostOf(conf).Listen("tcp", ":80") })
		c.Network.SetFaults(memberlisttest.Faults{Latency: time.Second})
		conn, err := c.Network.DialContext(t.Context(), "tcp", "n1:80")
		if err != nil {
			t.Fatal(err)
		}
		data := make([]byte, 9<<20)
		conn.SetDeadline(time.Now().Add(time.Minute))
		const http2Window = 4 << 20
		if n, err := conn.Write(data); n <= http2Window || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("to a peer that does not read: %d bytes, %v", n, err)
		}
		conn.SetDeadline(time.Now().Add(time.Minute))
		c.Kill("n1")
		if n, err := conn.Write(data); !errors.Is(err, syscall.EPIPE) {
			t.Errorf("to a killed peer: %d bytes, %v", n, err)
		}
	})
}
