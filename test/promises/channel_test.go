package promises

import (
	"bytes"
	"crypto/ed25519"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/wire"
)

// The agent of the release takes in records that announce a channel, also signed ones, and passes them on.
// That flag is the last of its byte, so the release and this commit must also take in a record with further flags.
func TestChannelsMeetThroughRelease(t *testing.T) {
	t.Parallel()
	release := theRelease(t)
	t.Run("open", func(t *testing.T) { meetThrough(t, release, false) })
	t.Run("signed", func(t *testing.T) { meetThrough(t, release, true) })
}

func meetThrough(t *testing.T, release *tree, signed bool) {
	dir := t.TempDir()
	flags := []string{"-plain"}
	if signed {
		flags = append(flags, "-identity", "old.pem", "-require-identity")
	}
	old := release.start(t, dir, "old", flags...)
	channels, heard := map[string]*memberlist.Channel{}, new(syncBuffer)
	transports := map[string]*memberlist.NetTransport{}
	for _, name := range []string{"a", "b"} {
		c := memberlist.DefaultLANConfig()
		c.Name, c.BindAddr, c.BindPort, c.LogOutput = name, "127.0.0.1", 0, io.Discard
		transport, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{c.BindAddr}})
		must(t, err)
		c.Transport, transports[name] = transport, transport
		if signed {
			id, err := memberlist.IdentityFile(filepath.Join(dir, name+".pem"))
			must(t, err)
			c.Identity = id
		}
		m, err := memberlist.Create(c)
		must(t, err)
		defer m.Shutdown()
		channels[name], err = m.OpenChannel(func(msg []byte) { heard.Write(msg) })
		must(t, err)
		_, err = m.Join([]string{old.addr})
		must(t, err)
		old.await(t, "the join of "+name, func() bool { return old.lastEvent(name) != nil })
	}
	want := ""
	for _, way := range [][2]string{{"a", "b"}, {"b", "a"}} {
		from, to := channels[way[0]], way[1]
		old.await(t, "the flag of "+to, func() bool { return from.Reaches(to) })
		must(t, from.Send(&memberlist.Node{Name: to}, []byte(to)))
		want += to
		old.await(t, "the message for "+to, func() bool { return heard.String() == want })
		if from.Reaches("old") {
			t.Errorf("%v has a channel", old)
		}
	}
	announceWithFurtherFlags(t, transports["b"], "c", old.addr, signed)
	old.await(t, "the join of c", func() bool { return old.lastEvent("c") != nil })
	announceWithFurtherFlags(t, transports["b"], "d", fmt.Sprint("127.0.0.1:", transports["a"].GetAutoBindPort()), signed)
	old.await(t, "the flag of d", func() bool { return channels["a"].Reaches("d") })
}

// announceWithFurtherFlags gossips the record of a member with a channel, and with the key that docs/formats.md reserves.
func announceWithFurtherFlags(t *testing.T, from memberlist.Transport, name, to string, signed bool) {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0") // the address of that member
	must(t, err)
	t.Cleanup(func() { conn.Close() })
	at, now := conn.LocalAddr().(*net.UDPAddr), uint32(time.Now().Unix())
	record := wire.Alive{Incarnation: now, Node: []byte(name), Addr: at.IP, Port: uint16(at.Port), Vsn: []byte{1, 5, 2, 0, 0, 0, 128}}
	if signed {
		key := ed25519.NewKeyFromSeed(bytes.Repeat([]byte(name[:1]), ed25519.SeedSize))
		own := wire.Credential{Key: key.Public().(ed25519.PublicKey), Started: now}
		record.Vsn = own.Into(record.Vsn)
		own.Signature = ed25519.Sign(key, wire.AliveStatement(nil, &record, own))
		record.Vsn = own.Into(record.Vsn)
	}
	msg := append(record.Append(nil), "\xa5Flags\xcd\xff\xff"...)
	msg[1]++ // the number of keys
	_, err = from.WriteTo(msg, to)
	must(t, err)
}
