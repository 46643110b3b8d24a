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

// This file lowers the CPU use of an idle node, most of which goes into waking threads. Every
// ordinary system call and every Go timer wakes the runtime's monitor thread (sysmon), which then
// polls several times before it sleeps again. So this file uses raw system calls, which the runtime
// does not notice. That is safe because they never block.

// unwatched is true while the monitor thread may be asleep although a goroutine runs.
var unwatched atomic.Bool

// Rouse wakes the runtime's monitor thread. Call it before work that may take long, because the
// monitor preempts goroutines and polls the sockets while all threads are busy. Without Rouse it
// sleeps until the next timer of the process.
func Rouse() {
	if unwatched.Load() && unwatched.Swap(false) {
		syscall.Syscall(syscall.SYS_GETPID, 0, 0, 0)
	}
}

// UDP is a net.UDPConn whose reads and writes do not wake the monitor thread.
type UDP struct {
	*net.UDPConn
	raw syscall.RawConn
	is4 bool
	// zoned is true if the last sender was link-local. Package net then reads the next packet,
	// because it knows the names of zones.
	zoned   bool
	reading bool // the last recvfrom found a packet
	in, out call
	writing sync.Mutex // guards out
}

// call holds the arguments and results of a recvfrom or sendto.
type call struct {
	try   func(fd uintptr) (done bool) // stored, because making a method value allocates
	buf   []byte
	addr  syscall.RawSockaddrInet6 // or a RawSockaddrInet4, which is shorter
	size  uint32                   // of addr
	n     uintptr
	errno syscall.Errno
}

func (c *call) addr4() *[4]byte { return &(*syscall.RawSockaddrInet4)(unsafe.Pointer(&c.addr)).Addr }

// NewUDP wraps conn. Only one goroutine may read from the result.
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
		Rouse() // two packets in a row: more may follow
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
	if u.zoned || u.raw.Read(c.try) != nil { // after a failure, package net supplies the error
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

// WriteToUDPAddrPort sends a packet. It falls back to package net for an address with a zone, a
// full socket buffer, and any error.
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

// timerFile is a wait.Timer based on a timerfd, which wakes only one thread when it fires. A Go
// timer wakes three, and one more when it is reset. But busy threads notice a Go timer sooner. So
// only an idle node uses the timerfd, and a busy one uses the read deadline of the file.
type timerFile struct {
	file  *os.File
	raw   syscall.RawConn
	armed bool // the timerfd may be set

	// The fields set and read are made once, because making a closure allocates.
	spec [2]syscall.Timespec // for timerfd_settime: the period, and the time that is left
	set  func(fd uintptr)
	read func(fd uintptr) (done bool)
}

// NewTimer returns a timer that ends with ctx, or nil if the system offers no timerfd. The timer
// does not follow the clock of testing/synctest.
func NewTimer(ctx context.Context) wait.Timer {
	const monotonic = 1
	fd, _, errno := syscall.Syscall(syscall.SYS_TIMERFD_CREATE, monotonic, syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if errno != 0 {
		return nil
	}
	t := &timerFile{file: os.NewFile(fd, "timer")}
	_, _, errno = syscall.Syscall6(syscall.SYS_TIMERFD_SETTIME, fd, 0, uintptr(unsafe.Pointer(&t.spec)), 0, 0, 0)
	context.AfterFunc(ctx, func() { t.file.Close() })
	// A system call filter may refuse timerfd_settime, or Go may be unable to poll the file.
	if errno != 0 || t.file.SetReadDeadline(time.Time{}) != nil {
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
