package wire

import (
	"bytes"
	"reflect"
	"testing"
)

// fullMessage returns the first message of type M in fullMessages.
func fullMessage[M message](b *testing.B) (none M) {
	for _, m := range fullMessages() {
		if m, ok := m.(M); ok {
			return m
		}
	}
	b.Fatalf("fullMessages has no %T", none)
	return none
}

func BenchmarkAppend(b *testing.B) {
	buf := make([]byte, 0, 8192)
	for _, m := range fullMessages() {
		b.Run(typeName(m), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				buf = m.Append(buf[:0])
			}
			b.SetBytes(int64(len(buf)))
		})
	}
}

func BenchmarkDecode(b *testing.B) {
	for _, m := range fullMessages() {
		b.Run(typeName(m), func(b *testing.B) {
			body := m.Append(nil)
			if _, bare := m.(*NodeState); !bare {
				body = body[1:]
			}
			b.ReportAllocs()
			b.SetBytes(int64(len(body)))
			for b.Loop() {
				if _, err := m.Decode(body); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkDecodeReference decodes the same Alive with the reference codec.
func BenchmarkDecodeReference(b *testing.B) {
	body := fullMessage[*Alive](b).Append(nil)[1:]
	b.ReportAllocs()
	for b.Loop() {
		var m oracleAlive
		if _, err := oracleDecode(&m, body); err != nil {
			b.Fatal(err)
		}
	}
}

// packets returns an ack, a gossip packet that compresses well, and one that does not.
func packets(b *testing.B) map[string][]byte {
	var alive [][]byte
	for i := range 20 {
		m := *fullMessage[*Alive](b)
		m.Node = []byte("node-" + string(rune('a'+i)))
		alive = append(alive, m.Append(nil))
	}
	return map[string][]byte{
		"ack":    fullMessage[*Ack](b).Append(nil),
		"gossip": AppendCompound(nil, alive),
		"random": samples(b)["random 1400"],
	}
}

func BenchmarkCompress(b *testing.B) {
	for name, src := range packets(b) {
		b.Run(name, func(b *testing.B) {
			buf := AppendCompressed(nil, src)
			b.ReportAllocs()
			b.SetBytes(int64(len(src)))
			for b.Loop() {
				buf = AppendCompressed(buf[:0], src)
			}
		})
	}
}

func BenchmarkSnappy(b *testing.B) {
	for name, src := range packets(b) {
		b.Run(name, func(b *testing.B) {
			buf := AppendSnappy(nil, src)
			b.ReportAllocs()
			b.SetBytes(int64(len(src)))
			for b.Loop() {
				buf = AppendSnappy(buf[:0], src)
			}
		})
	}
}

func BenchmarkDecompress(b *testing.B) {
	for name, src := range packets(b) {
		b.Run(name, func(b *testing.B) {
			var m Compressed
			mustDecode(b, &m, AppendCompressed(nil, src)[1:])
			buf := make([]byte, 0, 2*len(src))
			b.ReportAllocs()
			b.SetBytes(int64(len(src)))
			for b.Loop() {
				got, err := Decompress(buf, &m, MaxDecompressed)
				if err != nil || !bytes.Equal(got, src) {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkParts(b *testing.B) {
	body := packets(b)["gossip"][1:]
	b.ReportAllocs()
	for b.Loop() {
		p, err := Parts(body)
		if err != nil {
			b.Fatal(err)
		}
		for _, ok := p.Next(); ok; _, ok = p.Next() {
		}
	}
}

func typeName(m message) string { return reflect.TypeOf(m).Elem().Name() }
