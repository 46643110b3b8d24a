// Command floor does the least that a member must do: it pings one of its arguments each second, and answers pings.
// It prints a line when it has its first answer.
package main

import (
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"
)

const ping, ack = 0, 1

func main() {
	bind := flag.String("bind", "", "listen on this `ip:port`")
	flag.Parse()
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.MustParseAddrPort(*bind)))
	if err != nil {
		log.Fatal(err)
	}
	go answer(conn)
	time.Sleep(rand.N(time.Second)) // members do not probe together either
	packet := [64]byte{ping}
	for range time.Tick(time.Second) {
		conn.WriteToUDPAddrPort(packet[:], netip.MustParseAddrPort(flag.Arg(rand.N(flag.NArg())))) // an error is a lost ping
	}
}

func answer(conn *net.UDPConn) {
	buf, answered := make([]byte, 1500), false
	for {
		n, from, err := conn.ReadFromUDPAddrPort(buf)
		switch {
		case err != nil:
			log.Fatal(err)
		case buf[0] == ping:
			buf[0] = ack
			conn.WriteToUDPAddrPort(buf[:n], from)
		case !answered:
			answered = true
			fmt.Println("answered")
		}
	}
}
