//go:build amd64 || arm64

package sockets

import (
	"context"
	"math/bits"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/swimguard/memberlist/internal/wait"
)

// Waking threads is most of what an idle node costs. Each ordinary system call and each timer of Go wakes the runtime's
// monitor, which then looks around several times. The calls of this file never block, so the runtime is not told of them.

// unwatched says that the monitor may be asleep although a goroutine runs.
var unwatched atomic.Bool

// Rouse wakes the monitor, and must precede work that may take long. The monitor preempts goroutines, and polls
// the sockets while all threads are busy. Without Rouse it sleeps until the next timer of the process.
func Rouse() {
	if unwatched.Load() && unwatched.Swap(false) {
		syscall.Syscall(syscall.SYS_GETPID, 0, 0, 0)
	}
}

// UDP reads and writes as its UDPConn does, and lets the monitor sleep.
type UDP struct {
	*net.UDPConn
	raw     syscall.RawConn
	is4     bool
	zoned   bool // the last sender was link-local. Package net reads the next packet, because it knows the names of zones.
	reading bool // the last recvfrom has not found the socket empty
	in, out call
	writing sync.Mutex // guards out
}

// call is a recvfrom or a sendto.
type call struct {
	try   func(fd uintptr) (done bool) // kept, because it allocates
	buf   []byte
	addr  syscall.RawSockaddrInet6 // or a RawSockaddrInet4, which is shorter
	size  uint32                   // of addr
	n     uintptr
	errno syscall.Errno
}

func (c *call) addr4() *[4]byte { return &(*syscall.RawSockaddrInet4)(unsafe.Pointer(&c.addr)).Addr }

// NewUDP returns the UDP for conn. Only one goroutine may read from it.
func NewUDP(conn *net.UDPConn) *UDP {
	u := &UDP{UDPConn: conn, is4: len(conn.LocalAddr().(*net.UDPAddr).IP) == net.IPv4len}
	u.raw, _ = conn.SyscallConn() // fails only for a nil conn
	u.in.try, u.out.try = u.recvfrom, u.sendto
	return u
}

func (u *UDP) recvfrom(fd uintptr) (done bool) {
	c := &u.in
	c.size = syscall.SizeofSockaddrInet6
	c.n, _, c.errno = syscall.RawSyscall6(syscall.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(unsafe.SliceData(c.buf))), uintptr(len(c.buf)), 0,
		uintptr(unsafe.Pointer(&c.addr)), uintptr(unsafe.Pointer(&c.size)))
	done = c.errno != syscall.EAGAIN
	if done && u.reading {
		Rouse() // a flood may follow
	} else if done {
		unwatched.Store(true)
	}
	u.reading = done
	return done
}

func (u *UDP) sendto(fd uintptr) (done bool) {
	c := &u.out
	_, _, c.errno = syscall.RawSyscall6(syscall.SYS_SENDTO, fd, uintptr(unsafe.Pointer(unsafe.SliceData(c.buf))), uintptr(len(c.buf)), 0,
		uintptr(unsafe.Pointer(&c.addr)), syscall.SizeofSockaddrInet6)
	return true
}

// ReadFromUDPAddrPort waits for a packet.
func (u *UDP) ReadFromUDPAddrPort(b []byte) (n int, from netip.AddrPort, err error) {
	c := &u.in
	c.buf = b
	if u.zoned || u.raw.Read(c.try) != nil { // package net has the usual error
		n, from, err = u.UDPConn.ReadFromUDPAddrPort(b)
		u.zoned = from.Addr().Zone() != ""
		return n, from, err
	} else if c.errno != 0 {
		return 0, from, &net.OpError{Op: "read", Net: "udp", Source: u.LocalAddr(), Err: c.errno}
	}
	addr := netip.AddrFrom16(c.addr.Addr)
	if u.is4 {
		addr = netip.AddrFrom4(*c.addr4())
	} else {
		u.zoned = c.addr.Scope_id != 0
		if u.zoned {
			addr = addr.WithZone(strconv.Itoa(int(c.addr.Scope_id)))
			if link, err := net.InterfaceByIndex(int(c.addr.Scope_id)); err == nil {
				addr = addr.WithZone(link.Name)
			}
		}
	}
	return int(c.n), netip.AddrPortFrom(addr, bits.ReverseBytes16(c.addr.Port)), nil
}

// WriteToUDPAddrPort sends a packet. It leaves zones, a full buffer and all errors to package net.
func (u *UDP) WriteToUDPAddrPort(b []byte, to netip.AddrPort) (n int, err error) {
	addr := to.Addr()
	bothIPv6 := !u.is4 && addr.Is6()
	fitsSocket := addr.Zone() == "" && (addr.Is4() || bothIPv6)
	if fitsSocket && u.writing.TryLock() {
		c := &u.out
		c.buf = b
		c.addr = syscall.RawSockaddrInet6{Family: syscall.AF_INET6, Port: bits.ReverseBytes16(to.Port()), Addr: addr.As16()}
		if u.is4 {
			c.addr.Family = syscall.AF_INET
			*c.addr4() = addr.As4()
		}
		sent := u.raw.Write(c.try) == nil && c.errno == 0
		c.buf = nil
		u.writing.Unlock()
		if sent {
			return len(b), nil
		}
	}
	return u.UDPConn.WriteToUDPAddrPort(b, to)
}

// timerFile is a timerfd. It wakes one thread, as a packet does. A timer of Go wakes three, and a further one when it is
// moved. But busy threads notice a timer of Go sooner, so the read deadline of the file serves unless the node rests.
type timerFile struct {
	file  *os.File
	raw   syscall.RawConn
	armed bool // the timerfd may be set

	// The functions are kept, because they allocate.
	spec [2]syscall.Timespec // the period, and the time that is left
	set  func(fd uintptr)
	read func(fd uintptr) (done bool)
}

// NewTimer returns a timer that ends with ctx, or nil if the system gives none. It does not follow the clock of testing/synctest.
func NewTimer(ctx context.Context) wait.Timer {
	const monotonic = 1
	fd, _, errno := syscall.Syscall(syscall.SYS_TIMERFD_CREATE, monotonic, syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if errno != 0 {
		return nil
	}
	t := &timerFile{file: os.NewFile(fd, "timer")}
	_, _, errno = syscall.Syscall6(syscall.SYS_TIMERFD_SETTIME, fd, 0, uintptr(unsafe.Pointer(&t.spec)), 0, 0, 0)
	context.AfterFunc(ctx, func() { t.file.Close() })
	if errno != 0 || t.file.SetReadDeadline(time.Time{}) != nil { // a filter refuses the call, or Go cannot poll the file
		return nil
	}
	t.raw, _ = t.file.SyscallConn() // fails only for a nil file
	t.set = func(fd uintptr) {
		syscall.RawSyscall6(syscall.SYS_TIMERFD_SETTIME, fd, 0, uintptr(unsafe.Pointer(&t.spec)), 0, 0, 0)
	}
	t.read = func(fd uintptr) bool {
		var expiries uint64
		_, _, errno := syscall.RawSyscall(syscall.SYS_READ, fd, uintptr(unsafe.Pointer(&expiries)), 8)
		return errno == 0
	}
	return t
}

func (t *timerFile) Set(d time.Duration, rests bool) {
	d = max(d, 1) // 0 would stop the timerfd
	if rests {
		t.arm(d, time.Time{})
	} else {
		t.arm(0, time.Now().Add(d))
	}
}

func (t *timerFile) Stop() { t.arm(0, time.Time{}) }

func (t *timerFile) arm(d time.Duration, deadline time.Time) {
	if t.armed || d > 0 {
		t.armed = d > 0
		t.spec[1] = syscall.NsecToTimespec(int64(d))
		t.raw.Control(t.set)
	}
	t.file.SetReadDeadline(deadline)
}

func (t *timerFile) Wait() bool {
	err := t.raw.Read(t.read)
	unwatched.Store(true)
	if err == nil {
		return true // the timerfd has fired, not the deadline
	}
	return os.IsTimeout(err) && t.file.SetReadDeadline(time.Time{}) == nil
}
