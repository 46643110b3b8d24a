package overload

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"sync"
	"testing"
	"time"
)

const (
	members  = 120
	childEnv = "OVERLOAD_CHILD"
)

// The lines that a child prints.
const (
	ready      = "ready"
	allJoined  = "all have joined"
	allKnowAll = "all know all"
	falseDeath = "false death"
)

func TestMain(m *testing.M) {
	if os.Getenv(childEnv) == "" {
		os.Exit(m.Run())
	}
	fmt.Println(ready)
	var s setup
	check(json.NewDecoder(os.Stdin).Decode(&s))
	startMembers(s)
	fmt.Println(allJoined)
	io.Copy(io.Discard, os.Stdin)
}

// startMembers returns when each Join has succeeded. A member repeats a failed Join, as a program would.
func startMembers(s setup) {
	var seen tally
	var joins sync.WaitGroup
	_, seed := s.create("node-000", &seen)
	for i := 1; i < members; i++ {
		joins.Go(func() {
			list, _ := s.create(fmt.Sprintf("node-%03d", i), &seen)
			for {
				if _, err := list.Join([]string{seed}); err == nil {
					return
				}
				time.Sleep(time.Second)
			}
		})
	}
	joins.Wait()
}

// tally adds up the lists of all members from their events, because polling would use the capped time.
type tally struct {
	mu    sync.Mutex
	known int
}

func (t *tally) joined() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known++
	if t.known == members*members {
		fmt.Println(allKnowAll)
	}
}

func (t *tally) failed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known--
	fmt.Println(falseDeath)
}

// check ends the process, and with it all children, because an error spoils the whole measurement.
func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
