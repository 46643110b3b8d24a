package sockets

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/wait"
)

func listenOn(t *testing.T, network, ip string) (*UDP, uint16) {
	if runtime.GOOS == "js" {
		t.Skip("no sockets")
	}
	conn, err := net.ListenUDP(network, &net.UDPAddr{IP: net.ParseIP(ip)})
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	return NewUDP(conn), conn.LocalAddr().(*net.UDPAddr).AddrPort().Port()
}

func TestPacketsHaveTheirSenderInEachFamily(t *testing.T) {
	for _, c := range []struct{ network, bind, to string }{
		{"udp4", "127.0.0.1", "127.0.0.1"}, {"udp6", "::1", "::1"}, {"udp", "::", "127.0.0.1"}, {"udp", "::", "::1"},
	} {
		t.Run(c.bind+" to "+c.to, func(t *testing.T) {
			listenOn(t, "udp", c.to) // skips the test if the host lacks this family
			a, portA := listenOn(t, c.network, c.bind)
			b, portB := listenOn(t, c.network, c.bind)
			ip, buf := netip.MustParseAddr(c.to), make([]byte, 100)
			packets := []string{"first", "", "a packet in a row"}
			for _, p := range packets {
				if n, err := a.WriteToUDPAddrPort([]byte(p), netip.AddrPortFrom(ip, portB)); n != len(p) || err != nil {
					t.Fatal(n, err)
				}
			}
			for _, p := range packets {
				if n, from, err := b.ReadFromUDPAddrPort(buf); err != nil {
					t.Errorf("reading the packet %q: %v", p, err)
				} else if string(buf[:n]) != p {
					t.Errorf("packet = %q, want %q", buf[:n], p)
				} else if from.Addr().Unmap() != ip || from.Port() != portA {
					t.Errorf("sender = %v, want %v with port %d", from, ip, portA)
				}
			}
		})
	}
}

func TestErrorsAreThoseOfPackageNet(t *testing.T) {
	u, port := listenOn(t, "udp4", "127.0.0.1")
	own := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)
	var plain net.PacketConn = u
	_, got := u.WriteToUDPAddrPort(make([]byte, 70000), own)
	if _, want := plain.WriteTo(make([]byte, 70000), net.UDPAddrFromAddrPort(own)); got == nil || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("too long: %v, want %v", got, want)
	}
	go u.Close()
	if _, _, err := u.ReadFromUDPAddrPort(make([]byte, 1)); !errors.Is(err, net.ErrClosed) {
		t.Errorf("reading: %v", err)
	}
	if _, err := u.WriteToUDPAddrPort([]byte{1}, own); !errors.Is(err, net.ErrClosed) {
		t.Errorf("writing: %v", err)
	}
}

func TestTimersFireOnceAtTheirLastTime(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	timers := []wait.Timer{wait.NewTimer(ctx.Done())}
	if own := NewTimer(ctx); own != nil {
		timers = append(timers, own)
	} else if runtime.GOOS == "linux" && runtime.GOARCH == "amd64" {
		t.Error("no timerfd")
	}
	for _, timer := range timers {
		for i := range 8 {
			const d = 2 * time.Millisecond
			timer.Set([]time.Duration{0, time.Hour}[i&1], i&2 > 0)
			began := time.Now()
			timer.Set(d, i&4 > 0)
			if fired := timer.Wait(); !fired || time.Since(began) < d {
				t.Fatalf("%T, case %d: fired %v after %v", timer, i, fired, time.Since(began))
			}
		}
		timer.Set(0, true)
		timer.Stop()
	}
	time.AfterFunc(10*time.Millisecond, cancel)
	for _, timer := range timers {
		if timer.Wait() {
			t.Errorf("%T has fired after Stop", timer)
		}
	}
}
