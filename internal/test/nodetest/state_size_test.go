package nodetest

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/memberlisttest"
)

// growingState is the state of all members, as if gossip had spread each change at once.
type growingState struct {
	memberlist.NopDelegate
	size, calls atomic.Int32
}

func (s *growingState) LocalState(bool) []byte {
	s.calls.Add(1)
	return make([]byte, s.size.Load())
}

type digestedState struct{ *growingState }

func (s digestedState) StateDigest() []byte { return fmt.Append(nil, s.size.Load()) }

func TestMemberReportsTheSizeOfItsState(t *testing.T) {
	testkit.Heavy(t)
	for _, hasDigest := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			state := new(growingState)
			log := new(LogLines)
			c := memberlisttest.NewCluster(t, 2, func(conf *memberlist.Config) {
				conf.LogOutput = log
				conf.EnableCompression = false
				conf.Delegate = state
				if hasDigest {
					conf.Delegate = digestedState{state}
				}
			})
			for _, step := range []struct {
				size    int32
				line    string // the last one about the size
				problem bool
			}{
				{16<<20 - 1, "", false},
				{16 << 20, "[WARN] memberlist: LocalState has returned 16777216 bytes, and members accept at most 20971520", false},
				{20<<20 + 1, "[ERR] memberlist: LocalState has returned 20971521 bytes, but members accept at most 20971520", true},
				{1, "", false},
			} {
				before := log.Text()
				state.size.Store(step.size)
				time.Sleep(3 * time.Minute)
				lines := strings.TrimPrefix(log.Text(), before)
				if step.line == "" && strings.Contains(lines, "memberlist: LocalState has") || !strings.Contains(lines, step.line) {
					t.Errorf("digest %v, %d bytes: want %q in the log:\n%s", hasDigest, step.size, step.line, lines)
				}
				for _, m := range c.Members() {
					problems := m.Status().Problems()
					if slices.ContainsFunc(problems, func(p memberlist.Problem) bool { return strings.Contains(p.Text, "LocalState has") }) != step.problem {
						t.Errorf("digest %v, %d bytes: the problems are %v, want one about the size: %v", hasDigest, step.size, problems, step.problem)
					}
				}
			}
		})
	}
}

func TestStateWithADigestIsMeasuredSeldom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		state := new(growingState)
		memberlisttest.NewCluster(t, 2, func(conf *memberlist.Config) {
			conf.PushPullInterval = time.Second
			conf.Delegate = digestedState{state}
		})
		state.calls.Store(0)
		for range 600 {
			state.size.Add(1)
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		if n := state.calls.Swap(0); n > 2*11 {
			t.Errorf("%d calls of LocalState in eleven minutes, want at most one a minute for each member", n)
		}
		time.Sleep(10 * time.Minute)
		if n := state.calls.Load(); n > 0 {
			t.Errorf("%d calls of LocalState without a change, want none", n)
		}
	})
}

func TestJoinNamesAStateThatIsTooLarge(t *testing.T) {
	testkit.Heavy(t)
	noise := make([]byte, 41<<20)
	rand.Read(noise)
	for _, test := range []struct {
		size int
		key  []byte
	}{{21e6, nil}, {21e6, KeyA}, {30e6, KeyA}, {len(noise), nil}} {
		for _, owner := range []string{"seed", "joiner"} {
			synctest.Test(t, func(t *testing.T) {
				network := memberlisttest.New(memberlisttest.Options{})
				defer network.Close()
				start := func(name string) (*memberlist.Memberlist, *BulkUser) {
					user := new(BulkUser)
					if name == owner {
						user.State = noise[:test.size]
					}
					c := user.Config(network, name)
					c.SecretKey = test.key
					return Start(t, c), user
				}
				seed, _ := start("seed")
				joiner, user := start("joiner")
				_, err := joiner.Join([]string{Address(seed)})
				want := fmt.Sprintf("the shared state has %d bytes, at most %d", test.size, wire.MaxUserState)
				if !errors.Is(err, memberlist.ErrMessageTooLarge) || !strings.Contains(err.Error(), want) {
					t.Errorf("the %s has the state, key %x: got %v, want ErrMessageTooLarge with %q", owner, test.key, err, want)
				}
				time.Sleep(3 * time.Second)
				if log := user.Log.Text(); strings.Contains(log, "label") || strings.Contains(log, "keys") {
					t.Errorf("the %s has the state, key %x: the log blames another cause:\n%s", owner, test.key, log)
				}
			})
		}
	}
}
