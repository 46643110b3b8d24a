package envelope

import (
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/wire"
)

// The names of the compression algorithms, as they appear in settings and metrics.
const (
	LZW    = "lzw"
	Snappy = "snappy"
)

func (c *Codec) compress(dst, msg []byte, algo string) []byte {
	n := len(dst)
	if algo == Snappy {
		dst = wire.AppendSnappy(dst, msg)
	} else {
		dst = wire.AppendCompressed(dst, msg)
	}
	c.countCompression(algo, len(msg), len(dst)-n)
	return dst
}

func (c *Codec) compressStream(dst []byte, msg Message) []byte {
	algo := c.settings.Compression()
	n := len(dst)
	if algo == Snappy {
		dst = wire.AppendSnappy(dst, msg.AppendTo(make([]byte, 0, msg.Size)))
	} else {
		dst = wire.AppendCompressedPieces(dst, msg.Size, msg.Pieces)
	}
	c.countCompression(algo, msg.Size, len(dst)-n)
	return dst
}

// countCompression counts a compression attempt, and also counts it as skipped if it saved no
// bytes.
func (c *Codec) countCompression(algo string, before, after int) {
	c.meter.ReportCompression(meter.CompressAttempts, algo)
	if after >= before {
		c.meter.ReportCompression(meter.CompressSkipped, algo)
	}
}

// AlgorithmName returns the name for a wire.Algo constant.
func AlgorithmName(algo uint8) string {
	switch algo {
	case wire.AlgoLZW:
		return LZW
	case wire.AlgoSnappy:
		return Snappy
	default:
		return "unknown"
	}
}
