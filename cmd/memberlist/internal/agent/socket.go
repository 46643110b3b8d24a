package agent

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/human"
)

const (
	systemDir     = "/run/memberlist"
	maxSocketPath = 103 // bytes, on macOS and the BSDs
	maxNamesakes  = 999 // agents with the same name in one directory
)

var errSocketInUse = errors.New("another process listens there")

// socketDirs returns the default directories for the control socket, in order of preference.
func socketDirs(getenv func(string) string) (dirs []string) {
	if dir := getenv("XDG_RUNTIME_DIR"); dir != "" {
		dirs = append(dirs, filepath.Join(dir, "memberlist"))
	}
	if runtime.GOOS != "windows" {
		dirs = append(dirs, systemDir)
	}
	return append(dirs, filepath.Join(os.TempDir(), "memberlist-"+strconv.Itoa(os.Geteuid())))
}

var oddInFileName = regexp.MustCompile(`^[.-]|[^\w.-]`)

// socketName turns a member's name into a short, safe file name. A changed name gets a hash.
func socketName(member string) string {
	name := oddInFileName.ReplaceAllString(member, "_")
	if name == member && len(name) <= 32 {
		return name
	}
	return fmt.Sprintf("%.23s-%08x", name, crc32.ChecksumIEEE([]byte(member)))
}

// FindSocket returns the socket of the running agent with that name, or of the only one if the name
// is empty.
func FindSocket(member string, getenv func(string) string) (string, error) {
	dirs := socketDirs(getenv)
	advice := "start one with \"memberlist agent\", or give its socket or URL with -agent"
	for _, dir := range dirs {
		// Skip a directory that others can write to, because another user could pose as the agent
		// there.
		if dir != systemDir && checkPrivate(dir) != nil {
			continue
		}
		files, err := os.ReadDir(dir)
		if errors.Is(err, os.ErrPermission) {
			advice = "this user may not read " + dir + "; use sudo, or the agent's -socket-group"
		}
		var found []string
		for _, f := range files {
			name, isSocket := strings.CutSuffix(f.Name(), ".sock")
			name, _, _ = strings.Cut(name, "~")
			isWanted := member == "" || name == socketName(member)
			if path := filepath.Join(dir, f.Name()); isSocket && isWanted && !isStale(path) {
				found = append(found, path)
			}
		}
		if len(found) == 1 {
			return found[0], nil
		} else if len(found) > 1 {
			return "", fmt.Errorf("%d agents run here; choose one by its name or path with -agent or MEMBERLIST_AGENT: %s", len(found), human.Names(found))
		}
	}
	if member != "" {
		member = " named " + human.Name(member)
	}
	return "", fmt.Errorf("no agent%s has a socket in %s; %s", member, strings.Join(dirs, " or "), advice)
}

// isStale reports whether path is a socket whose process has ended.
func isStale(path string) bool {
	conn, err := net.DialTimeout("unix", path, time.Second)
	if err == nil {
		conn.Close()
	}
	info, statErr := os.Lstat(path)
	return errors.Is(err, errRefused) && statErr == nil && info.Mode()&os.ModeSocket != 0
}

// listenSocket opens the control socket. If no default directory can be written, it warns and
// returns nil without an error, because the member works without a socket.
func (a *Agent) listenSocket() (l net.Listener, err error) {
	switch dirs := socketDirs(a.o.getenv); {
	case a.o.socket == "off":
	case a.o.socket != "":
		l, err = listenAt(a.o.socket, a.o.gid)
		if err != nil {
			return nil, fmt.Errorf("-socket %s: %w", a.o.socket, err)
		}
	case a.o.socketGroup != "": // only systemDir is accessible to other users
		l, err = listenIn([]string{systemDir}, a.o.Config.Name, a.o.gid)
		if err != nil {
			return nil, socketGroupError(err)
		}
	default:
		l, err = listenIn(dirs, a.o.Config.Name, noGroup)
		if err != nil {
			a.log.Warn(noSocket, "err", err)
		}
	}
	if l != nil {
		a.socket = l.Addr().String()
		a.onClose(func() { l.Close() })
	}
	return l, nil
}

const noSocket = "the agent has no socket, so other subcommands reach it only through -http; give a path with -socket"

func socketGroupError(err error) error {
	return fmt.Errorf("-socket-group: %w; give a path with -socket", err)
}

// listenIn listens in the first directory that works: at NAME.sock, or if that is in use at
// NAME~2.sock and so on.
func listenIn(dirs []string, member string, gid int) (_ net.Listener, errs error) {
	for _, dir := range dirs {
		if err := makeSocketDir(dir, gid); err != nil {
			errs = errors.Join(errs, err)
			continue
		}
		path := filepath.Join(dir, socketName(member))
		l, err := listenAt(path+".sock", gid)
		for n := 2; errors.Is(err, errSocketInUse) && n <= maxNamesakes; n++ {
			l, err = listenAt(fmt.Sprintf("%s~%d.sock", path, n), gid)
		}
		if err == nil {
			return l, nil
		}
		errs = errors.Join(errs, err)
	}
	return nil, errs
}

func makeSocketDir(dir string, gid int) error {
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	if err := checkPrivate(dir); err != nil || gid == noGroup {
		return err
	}
	return share(dir, gid, 0o750)
}

func checkSocketPath(path string) error {
	// A leading @ would make an abstract socket, which has no file permissions.
	if len(path) > maxSocketPath || path[0] == '@' {
		return fmt.Errorf("the path of a socket has at most %d bytes, and does not begin with @", maxSocketPath)
	} else if info, err := os.Lstat(path); err == nil && info.Mode()&(os.ModeSocket|os.ModeIrregular) == 0 {
		// ModeIrregular is accepted too, because a socket on Windows can have that mode.
		return errors.New("a file or a directory has this name")
	}
	return nil
}

func listenAt(path string, gid int) (net.Listener, error) {
	if err := checkSocketPath(path); err != nil {
		return nil, err
	}
	if isStale(path) {
		os.Remove(path)
	}
	l, err := listenPrivately(path)
	if err != nil {
		if info, statErr := os.Lstat(path); statErr == nil && info.Mode()&os.ModeSocket != 0 {
			return nil, errSocketInUse
		}
		// Prefer the errors that -print-config gives for the same problem.
		return nil, cmp.Or(checkDirectoryOf(path), mayMake(path), err)
	}
	err = os.Chmod(path, 0o600)
	if err == nil && gid != noGroup {
		err = share(path, gid, 0o660)
	}
	if err != nil {
		l.Close()
		return nil, err
	}
	return l, nil
}

func share(path string, gid int, mode os.FileMode) error {
	if err := os.Chown(path, -1, gid); err != nil {
		return err
	}
	return os.Chmod(path, mode)
}

const noGroup = -1

// groupID returns the id of a group that is given by name or number, or noGroup for "".
func groupID(name string) (int, error) {
	if name == "" {
		return noGroup, nil
	}
	if g, err := user.LookupGroup(name); err == nil {
		name = g.Gid
	}
	gid, err := strconv.ParseUint(name, 10, 31)
	if err != nil {
		return 0, hostError{errors.New("-socket-group: this host has no such group")}
	}
	return int(gid), nil
}
