package clustertest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync"
)

// directory is the DNS of all tests in this package: for each host name a function that
// returns its present IPv4 addresses. Names have no dot, so the library leaves them to
// net.DefaultResolver.
var directory struct {
	once  sync.Once
	mu    sync.Mutex
	names map[string]func() []netip.Addr
}

// publish makes a host name known until the returned function is called.
func publish(name string, addresses func() []netip.Addr) (remove func()) {
	directory.mu.Lock()
	defer directory.mu.Unlock()
	directory.names[name] = addresses
	return func() {
		directory.mu.Lock()
		defer directory.mu.Unlock()
		delete(directory.names, name)
	}
}

// useDirectory lets net.DefaultResolver ask the directory. It must be called outside of
// any bubble, because package net makes channels at the first look-up that all later ones
// use.
func useDirectory() {
	directory.once.Do(func() {
		directory.names = map[string]func() []netip.Addr{}
		net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
			client, server := net.Pipe()
			go answerDNS(server)
			return client, nil
		}}
		net.DefaultResolver.LookupNetIP(context.Background(), "ip", "nobody")
	})
}

// answerDNS answers questions over TCP (RFC 1035, section 4.2.2) until the other end
// closes the connection.
func answerDNS(conn net.Conn) {
	defer conn.Close()
	for {
		var length [2]byte
		if _, err := io.ReadFull(conn, length[:]); err != nil {
			return
		}
		query := make([]byte, binary.BigEndian.Uint16(length[:]))
		if _, err := io.ReadFull(conn, query); err != nil {
			return
		}
		answer := dnsAnswer(query)
		if _, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...)); err != nil {
			return
		}
	}
}

// dnsAnswer returns the answer to a message with one question. Search domains are ignored.
func dnsAnswer(query []byte) []byte {
	const header, typeA = 12, 1
	end := header
	for query[end] != 0 {
		end += 1 + int(query[end])
	}
	question := query[header : end+5] // the name, its end, the type and the class
	name := strings.ToLower(string(question[1 : 1+question[0]]))
	directory.mu.Lock()
	lookup := directory.names[name]
	directory.mu.Unlock()
	var found []netip.Addr
	code := byte(3) // no such name
	if lookup != nil {
		code = 0
		if binary.BigEndian.Uint16(query[end+1:]) == typeA {
			found = lookup()
		}
	}
	answer := append([]byte{query[0], query[1], 0x81, 0x80 | code, 0, 1, 0, byte(len(found)), 0, 0, 0, 0}, question...)
	for _, ip := range found {
		answer = append(answer, 0xC0, header, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4) // the name of the question; TTL 0; 4 bytes
		answer = append(answer, ip.AsSlice()...)
	}
	return answer
}
