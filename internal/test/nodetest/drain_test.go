package nodetest

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// drainTest is a cluster of two, in which receiver stops.
type drainTest struct {
	*testing.T
	network          *memberlisttest.Network
	sender, receiver *memberlist.Memberlist
	to               *memberlist.Node // the receiver
	log              *LogLines        // of the receiver
	handled          atomic.Int64     // calls of its NotifyMsg that have returned
}

// runDrainTest calls test in virtual time. notify is the receiver's NotifyMsg.
func runDrainTest(t *testing.T, notify func(*drainTest), test func(*drainTest), changes ...func(*memberlist.Config)) {
	synctest.Test(t, func(t *testing.T) {
		d := &drainTest{T: t}
		d.network = memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Latency: time.Millisecond}})
		t.Cleanup(d.network.Close)
		config := func(name string) *memberlist.Config {
			c := memberlist.DefaultLANConfig()
			c.Name = name
			c.Transport = d.network.Transport(name)
			c.LogOutput = io.Discard
			for _, change := range changes {
				change(c)
			}
			return c
		}
		c := config("receiver")
		d.log = new(LogLines)
		c.LogOutput = d.log
		c.Delegate = MsgFunc(func([]byte) {
			notify(d)
			d.handled.Add(1)
		})
		d.receiver = Start(t, c)
		d.sender = Start(t, config("sender"))
		d.to = d.receiver.LocalNode()
		Join(t, d.sender, d.receiver)
		time.Sleep(5 * time.Second)
		test(d)
		time.Sleep(time.Minute) // lets the callbacks end
	})
}

func handleFor(each time.Duration) func(*drainTest) {
	return func(*drainTest) { time.Sleep(each) }
}

func (d *drainTest) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *drainTest) leave() { d.must(d.receiver.Leave(5 * time.Second)) }

// shutDown checks how long Shutdown takes, and that it logs a warning only if it gives up.
func (d *drainTest) shutDown(least, most time.Duration) {
	d.Helper()
	began := time.Now()
	d.receiver.Shutdown()
	if took := time.Since(began); took < least || took > most {
		d.Errorf("Shutdown took %v, want %v to %v", took, least, most)
	}
	warns := strings.Contains(d.log.Text(), "drops the rest")
	if want := least >= 2*time.Second; warns != want {
		d.Errorf("Shutdown has logged that it drops messages: %v, want %v", warns, want)
	}
}

func (d *drainTest) expectHandled(want int64) {
	d.Helper()
	if got := d.handled.Load(); got != want {
		d.Errorf("NotifyMsg has returned for %d messages, want %d", got, want)
	}
}

// sendFromLoops sends messages until isDone, and returns how many calls have returned nil.
func (d *drainTest) sendFromLoops(loops int, pause time.Duration, isDone func(error) bool) (await func() int64) {
	var accepted atomic.Int64
	var all sync.WaitGroup
	for range loops {
		all.Go(func() {
			for err := error(nil); !isDone(err); time.Sleep(pause) {
				err = d.sender.SendReliable(d.to, []byte("work"))
				if err == nil {
					accepted.Add(1)
				}
			}
		})
	}
	return func() int64 {
		all.Wait()
		return accepted.Load()
	}
}

func TestShutdownDeliversWhatWasSentToMembers(t *testing.T) {
	var turn chan struct{} // a mutex would stop virtual time
	notify := func(*drainTest) {
		turn <- struct{}{}
		time.Sleep(10 * time.Millisecond)
		<-turn
	}
	runDrainTest(t, notify, func(d *drainTest) {
		turn = make(chan struct{}, 1)
		accepted := d.sendFromLoops(20, 150*time.Millisecond, func(error) bool { return d.sender.NumMembers() == 1 })
		time.Sleep(time.Second)
		d.leave()
		d.shutDown(0, time.Second)
		d.expectHandled(accepted())
	})
}

func TestShutdownDeliversOrRefusesEachMessageOfASteadySender(t *testing.T) {
	for name, change := range map[string]func(*memberlist.Config){
		"plain": func(*memberlist.Config) {},
		"label": func(c *memberlist.Config) { c.Label = "blue" },
		"handshake": func(c *memberlist.Config) {
			c.SecretKey = FilledKey(1, 32)
			c.SealPolicy = memberlist.SealRequired
		},
	} {
		t.Run(name, func(t *testing.T) {
			runDrainTest(t, handleFor(100*time.Millisecond), func(d *drainTest) {
				accepted := d.sendFromLoops(3, 0, func(err error) bool {
					if err != nil && !errors.Is(err, syscall.ECONNREFUSED) {
						d.Errorf("SendReliable = %v, want nil or a refused connection", err)
					}
					return err != nil
				})
				d.leave()
				d.shutDown(0, 200*time.Millisecond)
				d.expectHandled(accepted())
			}, change)
		})
	}
}

func TestShutdownDeliversOnlyThePacketsThatCameBeforeIt(t *testing.T) {
	runDrainTest(t, handleFor(10*time.Millisecond), func(d *drainTest) {
		send := func() {
			for range 50 {
				d.sender.SendBestEffort(d.to, []byte("work"))
			}
		}
		d.leave()
		send()
		time.Sleep(5 * time.Millisecond)
		time.AfterFunc(time.Millisecond, send)
		d.shutDown(0, 510*time.Millisecond)
		d.expectHandled(50)
	})
}

// foreignTransport hides that a transport can refuse streams.
type foreignTransport struct{ memberlist.NodeAwareTransport }

func TestShutdownServesNoLaterStreamOfAForeignTransport(t *testing.T) {
	runDrainTest(t, handleFor(time.Second), func(d *drainTest) {
		d.leave()
		d.must(d.sender.SendReliable(d.to, []byte("early")))
		time.AfterFunc(500*time.Millisecond, func() { d.sender.SendReliable(d.to, []byte("late")) })
		d.shutDown(time.Second, 1100*time.Millisecond)
		time.Sleep(time.Minute)
		d.expectHandled(1)
	}, func(c *memberlist.Config) {
		c.Transport = foreignTransport{c.Transport.(memberlist.NodeAwareTransport)}
	})
}

func TestShutdownGivesUpAfterTwoSeconds(t *testing.T) {
	for name, notify := range map[string]func(*drainTest){
		"NotifyMsg is slow":        handleFor(10 * time.Second),
		"NotifyMsg calls Shutdown": func(d *drainTest) { d.receiver.Shutdown() },
	} {
		t.Run(name, func(t *testing.T) {
			runDrainTest(t, notify, func(d *drainTest) {
				d.leave()
				d.must(d.sender.SendReliable(d.to, []byte("work")))
				d.shutDown(2*time.Second, 2200*time.Millisecond)
			})
		})
	}
}

func TestShutdownWithoutLeaveWaitsForNoMessage(t *testing.T) {
	runDrainTest(t, handleFor(time.Second), func(d *drainTest) {
		d.must(d.sender.SendReliable(d.to, []byte("work")))
		time.Sleep(5 * time.Millisecond)
		d.shutDown(0, 110*time.Millisecond)
		d.expectHandled(0)
	})
}

func TestShutdownWaitsForNoHealthCheck(t *testing.T) {
	for _, request := range []string{"", "GET /health HTTP/1.1\r\n\r\n"} {
		t.Run(fmt.Sprintf("%q", request), func(t *testing.T) {
			runDrainTest(t, handleFor(0), func(d *drainTest) {
				conn, err := d.network.Transport("monitor").DialTimeout(d.to.Address(), time.Second)
				d.must(err)
				defer conn.Close()
				conn.Write([]byte(request))
				time.Sleep(300 * time.Millisecond)
				d.leave()
				d.shutDown(0, 0)
			})
		})
	}
}

func TestShutdownWaitsForNoPushPull(t *testing.T) {
	runDrainTest(t, handleFor(0), func(d *drainTest) {
		d.leave()
		go d.sender.Join([]string{d.to.Address()})
		time.Sleep(10 * time.Millisecond)
		d.shutDown(0, 110*time.Millisecond)
	}, func(c *memberlist.Config) { c.Merge = slowMerge{} })
}

type slowMerge struct{}

func (slowMerge) NotifyMerge([]*memberlist.Node) error {
	time.Sleep(3 * time.Second)
	return nil
}
