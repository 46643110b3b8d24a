// Package snapshot keeps in a file what a node of package serf needs after a restart.
//
// The file has one fact in each line, and later lines overrule earlier ones:
//
//	alive: NAME IP:PORT      the name may contain spaces
//	not-alive: NAME
//	# failed: NAME IP:PORT   a comment for hashicorp/serf
//	clock: N                 also event-clock and query-clock
//	leave                    voids all earlier lines, unless the node is to rejoin after a leave
package snapshot

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/swimguard/memberlist/serf/internal/message"
)

// State is the contents of a snapshot file.
type State struct {
	Alive, Failed map[string]string // addresses by name
	Clocks        message.Times

	failures []string // names in Failed, the oldest first; may include names removed since
}

// maxAlive exceeds the size of the largest cluster. Lines with further members are treated as
// damaged, which bounds the memory for reading a file.
const maxAlive = 300_000

// maxFailed bounds the failed members; beyond it, the oldest is dropped. They are kept in case this
// node was cut off before its restart, and so saw healthy members fail.
const maxFailed = 64

const (
	keyAlive      = "alive"
	keyNotAlive   = "not-alive"
	keyFailed     = "# failed"
	keyClock      = "clock"
	keyEventClock = "event-clock"
	keyQueryClock = "query-clock"
	lineLeave     = "leave"
)

func newState() State { return State{Alive: map[string]string{}, Failed: map[string]string{}} }

// apply updates s from a line without its \n, and reports whether the line was valid.
func (s *State) apply(line string, rejoinAfterLeave bool) bool {
	if line == lineLeave {
		if !rejoinAfterLeave {
			*s = newState()
		}
		return true
	}
	switch key, value, _ := strings.Cut(line, ": "); key {
	case keyAlive:
		if len(s.Alive) >= maxAlive {
			return false
		}
		_, ok := move(value, s.Failed, s.Alive)
		return ok
	case keyFailed:
		name, ok := move(value, s.Alive, s.Failed)
		if ok {
			s.recordFailure(name)
		}
		return ok
	case keyNotAlive:
		delete(s.Alive, value)
		delete(s.Failed, value)
		return true
	case keyClock:
		return parseClock(value, &s.Clocks.Member)
	case keyEventClock:
		return parseClock(value, &s.Clocks.Event)
	case keyQueryClock:
		return parseClock(value, &s.Clocks.Query)
	default:
		return key == "coordinate" || strings.HasPrefix(line, "#")
	}
}

// failedNames returns the names in Failed, the oldest first.
func (s *State) failedNames() (names []string) {
	for _, name := range s.failures {
		if _, ok := s.Failed[name]; ok {
			names = append(names, name)
		}
	}
	return names
}

// recordFailure makes name the newest of the failed members.
func (s *State) recordFailure(name string) {
	s.failures = slices.DeleteFunc(s.failedNames(), func(old string) bool { return old == name })
	s.failures = append(s.failures, name)
	if len(s.failures) > maxFailed {
		delete(s.Failed, s.failures[0])
		s.failures = slices.Delete(s.failures, 0, 1)
	}
}

// move puts a member, written as "NAME IP:PORT", into one map and takes it out of another.
func move(member string, from, to map[string]string) (name string, ok bool) {
	// An editor may leave these characters, and no address ends in them.
	member = strings.TrimRight(member, " \t\r")
	i := strings.LastIndexByte(member, ' ')
	if i < 0 {
		return "", false
	}
	name = member[:i]
	delete(from, name)
	to[name] = member[i+1:]
	return name, true
}

func parseClock(text string, clock *uint64) bool {
	n, err := strconv.ParseUint(text, 10, 64)
	if err == nil {
		*clock = n
	}
	return err == nil
}

// compacted returns the shortest file that represents s.
func (s *State) compacted() (b []byte) {
	for _, name := range slices.Sorted(maps.Keys(s.Alive)) {
		b = fmt.Appendf(b, "%s: %s %s\n", keyAlive, name, s.Alive[name])
	}
	for _, name := range s.failedNames() {
		b = fmt.Appendf(b, "%s: %s %s\n", keyFailed, name, s.Failed[name])
	}
	return fmt.Appendf(b, "%s: %d\n%s: %d\n%s: %d\n", keyClock, s.Clocks.Member, keyEventClock, s.Clocks.Event, keyQueryClock, s.Clocks.Query)
}

func (s *State) clone() State {
	return State{maps.Clone(s.Alive), maps.Clone(s.Failed), s.Clocks, s.failedNames()}
}
