package quictransport

import (
	"net"
	"runtime"
	"strconv"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/tlstransport"
)

// BenchmarkTransports measures the costs of each transport: on loopback, both ends together.
func BenchmarkTransports(b *testing.B) {
	for _, kind := range []string{"UDP", "plain", "TLS", "QUIC"} {
		measure := func(what string, op func(from, to memberlist.NodeAwareTransport, at memberlist.Address)) {
			b.Run(kind+"/"+what, func(b *testing.B) {
				authority := hubtest.NewAuthority()
				from, _ := onLoopback(b, kind, authority)
				to, at := onLoopback(b, kind, authority)
				op(from, to, at)
				began := testkit.CPUTime()
				for b.Loop() {
					op(from, to, at)
				}
				b.ReportMetric(float64((testkit.CPUTime()-began).Microseconds())/float64(b.N), "cpu-µs/op")
			})
		}
		measure("packet", sendPacket)
		measure("stream", func(from, to memberlist.NodeAwareTransport, at memberlist.Address) {
			defer hubtest.Must(from.DialAddressTimeout(at, time.Minute)).Close()
			(<-to.StreamCh()).Close()
		})
		b.Run(kind+"/connection", func(b *testing.B) {
			const n = 20
			authority, all := hubtest.NewAuthority(), map[memberlist.Address]memberlist.NodeAwareTransport{}
			for range n {
				t, at := onLoopback(b, kind, authority)
				all[at] = t
			}
			before, began := memory(), testkit.CPUTime()
			for _, from := range all {
				for at, to := range all {
					sendPacket(from, to, at)
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64((testkit.CPUTime()-began).Microseconds())/(n*n), "cpu-µs/op")
			b.ReportMetric((memory()-before)/(n*n*1000), "KB/op")
		})
	}
}

func sendPacket(from, to memberlist.NodeAwareTransport, at memberlist.Address) {
	hubtest.Must(from.WriteToAddress(make([]byte, 150), at))
	<-to.PacketCh()
}

func onLoopback(b *testing.B, kind string, authority *hubtest.Authority) (t memberlist.NodeAwareTransport, at memberlist.Address) {
	const addr = "127.0.0.1:0"
	switch kind {
	case "UDP":
		t = hubtest.Must(memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}}))
	case "plain":
		t = hubtest.Must(tlstransport.New(tlstransport.Config{Listener: hubtest.Must(net.Listen("tcp", addr)), Plain: true}))
	case "TLS":
		t = hubtest.Must(tlstransport.New(tlstransport.Config{Listener: hubtest.Must(net.Listen("tcp", addr)), TLS: authority.Config("a")}))
	case "QUIC":
		t = hubtest.Must(New(Config{Conn: hubtest.Must(net.ListenPacket("udp", addr)), TLS: authority.Config("a")}))
	}
	b.Cleanup(func() { t.Shutdown() })
	ip, port, _ := t.FinalAdvertiseAddr("", 0)
	return t, memberlist.Address{Addr: net.JoinHostPort(ip.String(), strconv.Itoa(port))}
}

// memory returns the bytes of heap and stacks.
func memory() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc + stats.StackInuse)
}
