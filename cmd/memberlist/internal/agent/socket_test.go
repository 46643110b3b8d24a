//go:build unix

package agent

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/memberlisttest"
)

// shortDir is t.TempDir with a path that leaves room for a socket. Only this user can write it.
func shortDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "s")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func hasMode(t *testing.T, path string, want os.FileMode) {
	t.Helper()
	if info, err := os.Stat(path); err != nil {
		t.Error(err)
	} else if info.Mode().Perm() != want {
		t.Errorf("%s has the mode %v, want %v", path, info.Mode(), want)
	}
}

func TestSocketsAreFoundByName(t *testing.T) {
	t.Chdir(t.TempDir())
	env := environment{"XDG_RUNTIME_DIR": "."}.get
	listen := func(name string) *net.UnixListener {
		l, err := listenIn([]string{"memberlist"}, name, noGroup)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Close() })
		hasMode(t, l.Addr().String(), 0o600)
		return l.(*net.UnixListener)
	}
	finds := func(name, want string) {
		t.Helper()
		if path, err := FindSocket(name, env); path != want && (err == nil || !strings.HasPrefix(err.Error(), want)) {
			t.Errorf("%q: found %q, %v; want %s", name, path, err, want)
		}
	}
	killed := listen("a")
	hasMode(t, "memberlist", 0o700)
	finds("", "memberlist/a.sock")
	twin := listen("a")
	finds("a", "2 agents run here")
	killed.SetUnlinkOnClose(false)
	killed.Close()
	finds("a", "memberlist/a~2.sock")
	twin.Close()
	listen("a")
	finds("a", "memberlist/a.sock")

	long := strings.Repeat("x", 200)
	for _, name := range []string{"../b", ".._b", "a~2", "ü \x00", long + "1", long + "2"} {
		finds(name, listen(name).Addr().String())
	}
	os.Chmod("memberlist", 0o777)
	finds("a~2", "no agent named")
}

func TestSocketAvoidsUnsafeAndUnwritablePlaces(t *testing.T) {
	t.Chdir(t.TempDir())
	defer syscall.Umask(syscall.Umask(0))
	os.Mkdir("open", 0o777)
	os.Symlink(shortDir(t), "link")
	writeIn(t, ".", "file", "")
	l, err := listenIn([]string{"open", "link", "file/below", strings.Repeat("x", maxSocketPath), "good"}, "a", os.Getegid())
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	hasMode(t, "good", 0o750)
	hasMode(t, "good/a.sock", 0o660)
	for _, path := range []string{"file", "@abstract", "good/a.sock"} {
		if _, err := listenAt(path, noGroup); err == nil {
			t.Errorf("listens at %s", path)
		}
	}
	fresh, err := listenPrivately("fresh")
	if err != nil {
		t.Fatal(err)
	}
	defer fresh.Close()
	hasMode(t, "fresh", 0o700) // before any chmod
}

func TestPrintConfigChecksTheTokenFile(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "short", "secret")
	for path, wrong := range map[string]bool{"short": true, ".": true, "nowhere/token": true, "missing": false} {
		_, err := Load([]string{"-print-config", "-http=:0", "-token-file", path}, environment{}.lookup)
		if (err != nil) != wrong || wrong && !strings.HasPrefix(err.Error(), "-token-file: ") {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := os.Stat("missing"); err == nil {
		t.Error("-print-config has made the file")
	}
}

func TestTokenFileIsMadeOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	first, _ := loadToken("token")
	if again, err := loadToken("token"); err != nil || again != first {
		t.Errorf("%q, then %q, %v", first, again, err)
	}
	hasMode(t, "token", 0o600)
	if _, err := loadToken(writeIn(t, ".", "token", "\n")); err == nil {
		t.Error("an empty token is accepted, with which everybody can read")
	}
}

func TestSystemdIsNotified(t *testing.T) {
	path := filepath.Join(shortDir(t), "notify")
	systemd, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		o, _ := Load([]string{"-socket=off"}, environment{"NOTIFY_SOCKET": path, "WATCHDOG_USEC": "30000000", "WATCHDOG_PID": strconv.Itoa(os.Getpid())}.lookup)
		o.Config.Transport = network.Transport("a")
		stop := make(chan os.Signal)
		a, err := Start(o, Process{Out: io.Discard, Err: t.Output(), Stop: stop})
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(25*time.Second, func() { stop <- os.Interrupt })
		a.Wait()
	})
	systemd.SetDeadline(time.Now().Add(15 * time.Second))
	for _, want := range []string{"READY=1", "WATCHDOG=1", "WATCHDOG=1", "STOPPING=1"} {
		got := make([]byte, 64)
		if n, _, err := systemd.ReadFrom(got); string(got[:n]) != want {
			t.Fatalf("got %q, %v; want %s", got[:n], err, want)
		}
	}
}
