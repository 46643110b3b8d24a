package snapshot

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/serf/internal/message"
	"github.com/swimguard/memberlist/serf/internal/vectors"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// open writes text to a file and opens it as a snapshot that is compacted as early as possible.
func open(t *testing.T, text string, rejoinAfterLeave bool) *File {
	path := filepath.Join(t.TempDir(), "snapshot")
	must(t, os.WriteFile(path, []byte(text), fileMode))
	f, _, err := Open(path, 1, rejoinAfterLeave)
	must(t, err)
	return f
}

// checkOnDisk checks that a restart would find all that f knows.
func checkOnDisk(t *testing.T, f *File) {
	t.Helper()
	again, bad, err := Open(f.path, 1, f.rejoinAfterLeave)
	must(t, err)
	if bad.Lines > 0 || !reflect.DeepEqual(again.State(), f.State()) {
		t.Fatalf("the file has %d bad lines and says %v, want %v", bad.Lines, again.State(), f.State())
	}
}

func flush(t *testing.T, f *File) {
	t.Helper()
	_, err := f.Flush()
	must(t, err)
	checkOnDisk(t, f)
}

func TestReplayVectors(t *testing.T) {
	for _, v := range vectors.Of(t, "snapshot_replay") {
		want := vectors.Parse[struct {
			Alive  [][2]string
			Member uint64 `json:"clock,string"`
			Event  uint64 `json:"event_clock,string"`
			Query  uint64 `json:"query_clock,string"`
		}](t, v.Result)
		alive := map[string]string{}
		for _, m := range want.Alive {
			alive[m[0]] = m[1]
		}
		got := open(t, v.Text, vectors.Parse[map[string]bool](t, v.Context)["rejoin_after_leave"]).State()
		if !maps.Equal(got.Alive, alive) || got.Clocks != (message.Times{Member: want.Member, Event: want.Event, Query: want.Query}) {
			t.Errorf("%s: %v, want %v", v.Name, got, want)
		}
	}
}

// D28, SR52
func TestFileThatIsCutAnywhereLosesOneLine(t *testing.T) {
	const text = "alive: a 10.0.0.1:7946\nclock: 12\n\x00\x00\x00alive: b 10.0.0.2:7946\n"
	for cut := range len(text) + 1 {
		f := open(t, text[:cut], false)
		f.Alive("next", "10.0.0.3:7946")
		flush(t, f)
		if got, want := f.State().Alive, 1+strings.Count(text[:cut], "7946\n"); len(got) != want {
			t.Errorf("cut at %d: %v", cut, got)
		}
	}
}

// D10, SR53
func TestNameCannotForgeLines(t *testing.T) {
	f := open(t, "alive: a 10.0.0.1:1\n", false)
	for _, name := range []string{"a\nleave\nalive: x", "\x00alive: x"} {
		f.Alive(name, "10.0.0.2:1")
		f.Gone(name, true)
	}
	flush(t, f)
	if len(f.State().Alive) != 1 {
		t.Errorf("state = %+v, want only a alive", f.State())
	}
}

// D27, SR49
func TestDeletedFileIsWrittenAgain(t *testing.T) {
	f := open(t, "alive: a 10.0.0.1:1\n", false)
	must(t, os.Remove(f.path))
	flush(t, f)
}

// D29
func TestFileStaysShortAndKeepsItsMode(t *testing.T) {
	f := open(t, "", false)
	for i := range 2000 {
		f.Alive(fmt.Sprint(i), "10.0.0.1:1")
		f.Gone(fmt.Sprint(i), true)
		if i%100 == 0 {
			flush(t, f)
		}
	}
	info, err := os.Stat(f.path)
	must(t, err)
	if info.Size() > 40*maxFailed || runtime.GOOS != "windows" && info.Mode()&^fileMode != 0 {
		t.Errorf("%d bytes with mode %v", info.Size(), info.Mode())
	}
}

// D27, D29, SR51: a folder has the name of the temporary file. Flush treats a refused rename like any other failure.
func TestFailedCompactionLosesNothing(t *testing.T) {
	f := open(t, strings.Repeat("clock: 1\n", 100), false)
	must(t, os.MkdirAll(filepath.Join(f.path+".compact", "in the way"), 0o700))
	f.Alive("a", "10.0.0.1:1")
	if written, err := f.Flush(); written != Appended || err == nil {
		t.Errorf("%v, %v", written, err)
	}
	checkOnDisk(t, f)
}

// SR54
func TestNotesNeedNoDiskAndAreBounded(t *testing.T) {
	f := open(t, "", false)
	for i := range uint64(100_000) {
		f.SetClocks(message.Times{Event: i})
	}
	if info, _ := os.Stat(f.path); info.Size() > 0 || len(f.pending) > maxPending {
		t.Errorf("%d bytes are written, and %d wait", info.Size(), len(f.pending))
	}
	flush(t, f)
}

func TestForeignFileIsKept(t *testing.T) {
	for _, text := range []string{"# settings\nport: 80\n", `["a key"]`} {
		f := open(t, text, false)
		flush(t, f)
		if kept, err := os.ReadFile(f.path + ".bad"); string(kept) != text {
			t.Errorf("%q, %v", kept, err)
		}
	}
}

func TestForeignFileIsNotOverwrittenWithoutACopy(t *testing.T) {
	for _, text := range []string{"port: 80\n", strings.Repeat("\x00", 300)} {
		for _, deleted := range []bool{false, true} {
			path := filepath.Join(t.TempDir(), "snapshot")
			must(t, os.WriteFile(path, []byte(text), fileMode))
			must(t, os.MkdirAll(filepath.Join(path+".bad", "in the way"), 0o700))
			f, _, err := Open(path, 1, false)
			must(t, err)
			f.Alive("a", "10.0.0.1:1")
			_, err = f.Flush()
			if kept, _ := os.ReadFile(path); err == nil || string(kept) != text {
				t.Errorf("the file has %q after Flush returned %v", kept, err)
			}

			if deleted {
				must(t, os.Remove(path))
			} else {
				must(t, os.RemoveAll(path+".bad"))
			}
			flush(t, f)
			flush(t, f) // must not copy the new file
			if kept, err := os.ReadFile(path + ".bad"); !deleted && string(kept) != text {
				t.Errorf("the copy has %q: %v", kept, err)
			}
		}
	}
}

func TestDamagedSnapshotIsRepairedEvenWithoutACopy(t *testing.T) {
	path := filepath.Join(t.TempDir(), "snapshot")
	must(t, os.WriteFile(path, []byte("alive: a 10.0.0.1:1\ndamage\n"), fileMode))
	must(t, os.MkdirAll(filepath.Join(path+".bad", "in the way"), 0o700))
	f, bad, err := Open(path, 1, false)
	must(t, err)
	if bad.CopyErr == nil {
		t.Error("the missing copy is not reported")
	}
	flush(t, f)
}

func TestCompactionKeepsTheState(t *testing.T) {
	f := open(t, strings.Repeat("clock: 1\n", 100), false)
	f.Alive("a", "10.0.0.1:1")
	if written, err := f.Flush(); written != Rewritten {
		t.Errorf("%v, %v", written, err)
	}
	checkOnDisk(t, f)
}

func TestAfterALeaveOnlyANodeThatRejoinsKeepsItsMembersAndQueryClock(t *testing.T) {
	for rejoin, want := range map[bool]string{false: "map[] 0", true: "map[a:10.0.0.1:1] 7"} {
		f := open(t, "alive: a 10.0.0.1:1\n", rejoin)
		f.Leave()
		f.Gone("a", true)
		f.Alive("b", "10.0.0.2:1")
		f.SetClocks(message.Times{Query: 7})
		flush(t, f)
		if got := fmt.Sprint(f.State().Alive, f.State().Clocks.Query); got != want {
			t.Errorf("rejoin %v: got %s, want %s", rejoin, got, want)
		}
	}
}

func TestNewMemberAsksForAFlush(t *testing.T) {
	f := open(t, "", false)
	f.Alive("a", "10.0.0.1:1")
	if len(f.Changed()) == 0 {
		t.Error("Changed is empty")
	}
}
