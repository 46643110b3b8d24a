package nodetest_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

// narrow is a transport whose outbound streams share 5 MB a second.
type narrow struct {
	memberlist.NodeAwareTransport
	dials atomic.Int32

	mu   sync.Mutex
	free time.Time
}

func (n *narrow) DialAddressTimeout(to memberlist.Address, timeout time.Duration) (net.Conn, error) {
	n.dials.Add(1)
	conn, err := n.NodeAwareTransport.DialAddressTimeout(to, timeout)
	if err != nil {
		return nil, err
	}
	return narrowConn{conn, n}, nil
}

// carry waits until size bytes have crossed the link.
func (n *narrow) carry(size int) {
	n.mu.Lock()
	delay := max(0, time.Until(n.free)) + time.Duration(size)*time.Second/5e6
	n.free = time.Now().Add(delay)
	n.mu.Unlock()
	time.Sleep(delay)
}

type narrowConn struct {
	net.Conn
	link *narrow
}

const narrowSegment = 16 << 10

func (c narrowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), narrowSegment)])
	c.link.carry(n)
	return n, err
}

func (c narrowConn) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		var n int
		n, err = c.Conn.Write(b[written:min(len(b), written+narrowSegment)])
		c.link.carry(n)
		written += n
	}
	return written, err
}

const seedTimeout = 2 * time.Second

// joinResult is what a joining node has seen.
type joinResult struct {
	joined, dials int
	copies        int // calls of LocalState until the first merge
	err           error
	first, took   time.Duration // until the first state was merged, and until Join returned
}

// joinSeeds starts a seed for each letter of kinds, and joins them with the state own. The letters
// stand for: healthy, empty (healthy without a state), silent, frozen, refusing the connection,
// having another key, and waiting in LocalState.
func joinSeeds(t *testing.T, kinds string, own, theirs []byte) (r joinResult) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: 250 * time.Microsecond}})
		defer network.Close()
		var seeds, silent []string
		for i, kind := range kinds {
			name := fmt.Sprint("seed", i)
			if kind == 'f' { // the kernel accepts connections, but nothing reads them
				seeds = append(seeds, network.Transport(name).Addr())
				continue
			}
			user := &nodetest.BulkUser{State: theirs}
			c := user.Config(network, name)
			c.TCPTimeout = seedTimeout
			switch kind {
			case 'e':
				user.State = nil
			case 'k':
				c.SecretKey = nodetest.KeyA
			case 'w':
				user.Before = func(string) { <-t.Context().Done() }
			}
			seed := nodetest.Start(t, c)
			seeds = append(seeds, nodetest.Address(seed))
			switch kind {
			case 's':
				silent = append(silent, name)
			case 'r':
				seed.Shutdown()
			}
		}
		if len(silent) > 0 {
			network.Partition(silent)
		}
		began := time.Now()
		var copies atomic.Int32
		merged := sync.OnceFunc(func() {
			r.first = time.Since(began)
			r.copies = int(copies.Load())
		})
		user := &nodetest.BulkUser{State: own, Before: func(method string) {
			if method == "MergeRemoteState" {
				merged()
			} else {
				copies.Add(1)
			}
		}}
		c := user.Config(network, "joiner")
		c.TCPTimeout = seedTimeout
		link := &narrow{NodeAwareTransport: c.Transport.(memberlist.NodeAwareTransport)}
		c.Transport = link
		r.joined, r.err = nodetest.Start(t, c).Join(seeds)
		r.took = time.Since(began)
		r.dials = int(link.dials.Load())
	})
	return r
}

func TestJoinReachesAllSeedsWithLargeStates(t *testing.T) {
	testkit.Heavy(t)
	large := make([]byte, 2e6)
	huge := make([]byte, 6e6) // two at a time would outlast the timeout
	for _, test := range []struct {
		kinds       string
		own, theirs []byte
		want        int
	}{
		{"hhhhhhhh", nil, large, 8},
		{"hhhhhhhh", large, nil, 8},
		{"hh", nil, huge, 2},
		{"rhh", nil, huge, 2},
		{"eeehhhhhhhh", nil, large, 11},
		{"fshhhhhh", large, large, 6},
	} {
		if r := joinSeeds(t, test.kinds, test.own, test.theirs); r.joined != test.want {
			t.Errorf("%s with states of %d and %d bytes: joined %d, want %d: %v", test.kinds, len(test.own), len(test.theirs), r.joined, test.want, r.err)
		}
	}
}

func TestBadSeedsDoNotDelayEachOther(t *testing.T) {
	const slack = 50 * time.Millisecond
	for _, own := range [][]byte{[]byte("small"), make([]byte, 300<<10)} {
		transfer := time.Duration(len(own)) * time.Second / 5e6
		for kinds, took := range map[string]time.Duration{
			"rrrrrrrh": transfer,
			"sssssssh": seedTimeout,
			"fffffffh": seedTimeout,
			"hfffffff": seedTimeout,
		} {
			r := joinSeeds(t, kinds, own, []byte("theirs"))
			if r.joined != 1 || r.first > transfer+slack || r.took > took+slack {
				t.Errorf("%s, %d bytes: joined %d after %v, and returned after %v, want 1 after %v, and %v", kinds, len(own), r.joined, r.first, r.took, transfer, took)
			}
		}
	}
}

func TestSmallStatesTravelInParallel(t *testing.T) {
	r := joinSeeds(t, "whwhwhkh", []byte("own"), []byte("theirs"))
	if r.dials != 8 || r.first > 5*time.Millisecond || r.took > seedTimeout+5*time.Millisecond {
		t.Errorf("%d streams, the first state after %v, and the end after %v, want 8, at once, and %v", r.dials, r.first, r.took, seedTimeout)
	}
}

// Each exchange in progress holds a copy of a large state.
func TestJoinHoldsOneLargeStateAtATime(t *testing.T) {
	large := make([]byte, 1e6)
	const transfer = 200 * time.Millisecond
	if r := joinSeeds(t, "hhhhhhhh", nil, large); r.first > transfer+50*time.Millisecond || r.dials != 8 {
		t.Errorf("the first answer was merged after %v, with %d streams, want %v and 8", r.first, r.dials, transfer)
	}
	if r := joinSeeds(t, "hhhhhhhh", large, []byte("theirs")); r.copies > 2 {
		t.Errorf("LocalState was called %d times before the first merge, want 2: for its size, and to send it", r.copies)
	}
}

// A large state makes Join ping the seeds.
func TestPingHidesNoErrorOfTheExchange(t *testing.T) {
	var got, want *memberlist.JoinError
	errors.As(joinSeeds(t, "kk", make([]byte, 300<<10), nil).err, &got)
	errors.As(joinSeeds(t, "kk", nil, nil).err, &want)
	if got == nil || want == nil || got.Failures[1].Error() != want.Failures[1].Error() {
		t.Errorf("got %v, want the second error as in %v", got, want)
	}
}

func TestLargeJoinCausesNoWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		user := &nodetest.BulkUser{State: make([]byte, 300<<10)}
		start := func(name string) *memberlist.Memberlist {
			c := user.Config(network, name)
			c.Label = "blue"
			return nodetest.Start(t, c)
		}
		joined, err := start("joiner").Join([]string{nodetest.Address(start("a")), nodetest.Address(start("b"))})
		synctest.Wait()
		if log := user.Log.Text(); joined != 2 || strings.Contains(log, "[WARN]") {
			t.Errorf("Join = %d, %v, want 2 and no warning:\n%s", joined, err, log)
		}
	})
}
