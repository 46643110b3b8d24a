package hooks

import (
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/serf"
)

func TestOrphansAreCollectedAndScriptsKeepTheirStatus(t *testing.T) {
	const setChildSubreaper, calls = 36, 20
	if _, _, errno := syscall.Syscall(syscall.SYS_PRCTL, setChildSubreaper, 1, 0); errno != 0 {
		t.Skip(errno)
	}
	t.Cleanup(func() { syscall.Syscall(syscall.SYS_PRCTL, setChildSubreaper, 0, 0) })
	// Each sleep outlives its script, and so becomes a child of this process.
	r := scriptRig(t, "user=sh:sleep 600 >/dev/null 2>&1 & echo $! >>orphans", "query=sh:exit 7")
	for range calls {
		r.send(serf.UserEvent{})
	}
	testkit.Await(t, "the calls", time.Millisecond, time.Minute, func() (any, bool) {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.counts["ok"], r.counts["ok"] == calls
	})
	for orphan := range strings.FieldsSeq(read("orphans")) {
		pid, _ := strconv.Atoi(orphan)
		r.send(&serf.Query{})
		syscall.Kill(pid, syscall.SIGKILL)
		testkit.Await(t, "the end of the zombie", time.Millisecond, time.Minute, func() (any, bool) { return pid, syscall.Kill(pid, 0) != nil })
	}
	r.finish(calls, calls, 0, "exit status 7")
	r.equal("statuses", strings.Count(r.logged.String(), "exit status 7"), calls)
}
