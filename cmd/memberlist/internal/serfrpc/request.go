package serfrpc

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

var format = &codec.MsgpackHandle{WriteExt: true} // keeps strings and bytes apart

// request has the body fields of all commands. Each command uses only some of them.
type request struct {
	command string
	seq     uint64

	Version                                    int
	AuthKey, Key, LogLevel, Name, Node, Status string
	Type                                       string // the filter of a stream
	Payload                                    []byte
	Coalesce, Prune, Replay, RequestAck        bool
	DeleteTags, Existing, FilterNodes          []string
	FilterTags, Tags                           map[string]string
	ID, Stop                                   uint64
	RelayFactor                                uint8
	Timeout                                    time.Duration
}

func readRequest(in io.Reader) (r request, err error) {
	var header struct {
		Command string
		Seq     uint64
	}
	err = decode(in, maxValue, &header)
	if err == nil && commands[header.Command].hasBody {
		err = decode(in, maxValue, &r)
	}
	r.command, r.seq = header.Command, header.Seq
	return r, err
}

func decode(in io.Reader, limit uint64, into any) error {
	value, err := readValue(in, limit)
	if err != nil {
		return err
	}
	return codec.NewDecoderBytes(value, format).Decode(into)
}

// maxValue limits the size of a request's header, and of its body, in bytes.
const maxValue = 64 << 10

var errExtension = errors.New("the message has a MessagePack extension")

// readValue returns the bytes of one MessagePack value, or an error if there are more than limit.
// The codec must not read from the connection directly, because it allocates as much memory as a
// length field in the input claims.
func readValue(in io.Reader, limit uint64) (value []byte, err error) {
	// read appends the next n bytes of the input to value, and returns them as a big-endian number.
	read := func(n uint64) (number uint64) {
		if err == nil && uint64(len(value))+n > limit {
			err = fmt.Errorf("the message is larger than %d KiB", limit>>10)
		}
		if err != nil {
			return 0
		}
		value = append(value, make([]byte, n)...)
		added := value[len(value)-int(n):]
		_, err = io.ReadFull(in, added)
		for _, b := range added {
			number = number<<8 | uint64(b)
		}
		return number
	}
	for missing := uint64(1); missing > 0 && err == nil; missing-- {
		switch b := read(1); {
		// A small number, nil, false and true have no further bytes.
		case b < 0x80, b >= 0xe0, b == 0xc0, b == 0xc2, b == 0xc3:
		case b < 0x90: // a small map
			missing += 2 * (b & 15)
		case b < 0xa0: // a small array
			missing += b & 15
		case b < 0xc0: // a short string
			read(b & 31)
		case 0xc4 <= b && b <= 0xc6: // bytes
			read(read(1 << (b - 0xc4)))
		case 0xca <= b && b <= 0xd3: // a number
			read(1 << (b & 3))
		case 0xd9 <= b && b <= 0xdb: // a string
			read(read(1 << (b - 0xd9)))
		case b == 0xdc, b == 0xdd: // an array
			missing += read(2 << (b & 1))
		case b == 0xde, b == 0xdf: // a map
			missing += 2 * read(2<<(b&1))
		default:
			err = errExtension
		}
	}
	return value, err
}
