//go:build amd64 || arm64

package sockets

import (
	"net/netip"
	"testing"
)

func TestOneLinkLocalSenderDoesNotEndQuietReads(t *testing.T) {
	u, port := listenOn(t, "udp4", "127.0.0.1")
	u.zoned = true
	if _, err := u.WriteToUDPAddrPort([]byte("x"), netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), port)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := u.ReadFromUDPAddrPort(make([]byte, 1)); err != nil || u.zoned {
		t.Errorf("zoned: %v; error: %v", u.zoned, err)
	}
}
