package bench

import (
	"fmt"
	"io"
	"testing"
)

// BenchmarkReliable: one node calls SendReliable over loopback TCP, and another in the same process
// receives the message. The figures are for both.
func BenchmarkReliable(b *testing.B) {
	for _, name := range []string{"plain", "default"} {
		b.Run(name+"/1KB", func(b *testing.B) { benchReliable(b, name == "default", 1_000, 1_000) })
		b.Run(name+"/1MB", func(b *testing.B) { benchReliable(b, name == "default", 1_000_000, 30) })
	}
}

func benchReliable(b *testing.B, compressed bool, size, messages int) {
	received := newDelegate()
	start := func(name string) *Memberlist {
		c := loopback(name, io.Discard)
		c.EnableCompression, c.Delegate = compressed, received
		m, err := create(c)
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { m.Shutdown() })
		return m
	}
	from, to := start("from"), start("to").LocalNode()
	var text []byte
	for i := 0; len(text) < size; i++ {
		text = fmt.Appendf(text, `{"key":%d,"value":%d}`, i, i*i)
	}
	send := func(n int) {
		for range n {
			received.target.Add(1)
			if err := from.SendReliable(to, text[:size]); err != nil {
				b.Fatal(err)
			}
			<-received.reached
		}
	}
	send(messages / 10) // fills the pools
	w := newStopwatch(b)
	w.start()
	send(b.N * messages)
	w.stop()
	w.report(b.N * messages)
}
