//go:build !(linux && (amd64 || arm64))

package sockets

import (
	"context"
	"net"

	"github.com/swimguard/memberlist/internal/wait"
)

// UDP is a plain net.UDPConn on this system. Only quiet_linux.go has sockets and timers that save
// CPU time on an idle node.
type UDP = net.UDPConn

func NewUDP(conn *net.UDPConn) *UDP       { return conn }
func NewTimer(context.Context) wait.Timer { return nil }
func Rouse()                              {}
