package envelope

import "sync/atomic"

// slab hands out memory for short packets that a custom transport will own. One allocation serves
// many of them, and no byte is handed out twice. The zero value is ready, and any goroutine may use
// it.
type slab struct{ block atomic.Pointer[slabBlock] }

// slabBlock is one allocation of a slab. It has only 3 KiB, about two full packets, because a
// transport that keeps one packet keeps the whole block in memory.
type slabBlock struct {
	used  atomic.Int64
	bytes [3064]byte
}

// cut returns n bytes, without spare capacity.
func (s *slab) cut(n int) []byte {
	b := s.block.Load()
	if n == 0 || n > len(b.bytes)/8 {
		return make([]byte, n)
	}
	for {
		if b != nil {
			if end := int(b.used.Add(int64(n))); end <= len(b.bytes) {
				return b.bytes[end-n : end : end]
			}
		}
		b = new(slabBlock)
		s.block.Store(b)
	}
}
