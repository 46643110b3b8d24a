//go:build !(linux && (amd64 || arm64))

package sockets

import (
	"context"
	"net"

	"github.com/swimguard/memberlist/internal/wait"
)

// UDP is ordinary on this system, and so are timers: see quiet_linux.go.
type UDP = net.UDPConn

func NewUDP(conn *net.UDPConn) *UDP       { return conn }
func NewTimer(context.Context) wait.Timer { return nil }
func Rouse()                              {}
