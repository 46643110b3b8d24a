package snapshot

import (
	"bufio"
	"bytes"
	"io"

	"github.com/swimguard/memberlist/internal/usertext"
)

// maxLine bounds the bytes of a line, and with them the memory for reading. A name has 1,024 at most.
const maxLine = 16 << 10

// read applies the lines of a file, and returns how many of them are damaged. It undoes what an editor on Windows does
// to a file. A first pass looks whether all lines end in \r\n, because otherwise \r may be part of a name.
func (f *File) read(in io.ReaderAt, size int64) (bad int, err error) {
	text, _ := usertext.UTF8Reader(io.NewSectionReader(in, 0, size))
	windows := size > 0
	if _, err := eachLine(text, func(line []byte) bool {
		windows = bytes.HasSuffix(line, []byte("\r"))
		return windows
	}); err != nil {
		return 0, err
	}
	text, converted := usertext.UTF8Reader(io.NewSectionReader(in, 0, size))
	f.size, err = eachLine(text, func(line []byte) bool {
		if windows {
			line = bytes.TrimSuffix(line, []byte("\r"))
		}
		if len(line) > maxLine || !f.state.apply(string(line), f.rejoinAfterLeave) {
			bad++
		}
		return true
	})
	if f.size == 0 && size > 0 {
		bad++
	}
	f.rewrite = windows || converted || f.size != size
	return bad, err
}

// eachLine yields the whole lines without their \n, and returns how many bytes they take in text. A line that is
// longer than maxLine loses its middle, and is still too long.
func eachLine(text io.Reader, yield func(line []byte) bool) (whole int64, _ error) {
	in := bufio.NewReader(text)
	var line []byte
	for read := int64(0); ; {
		piece, err := in.ReadSlice('\n')
		read += int64(len(piece))
		if zero := bytes.LastIndexByte(piece, 0); zero >= 0 { // after a loss of power, zeros may stand in place of earlier lines
			line, piece = line[:0], piece[zero+1:]
		}
		line = append(line[:min(len(line), maxLine+len("\r\n"))], piece...)
		switch err {
		case nil:
			if !yield(line[:len(line)-1]) {
				return read, nil
			}
			whole, line = read, line[:0]
		case bufio.ErrBufferFull:
		case io.EOF:
			return whole, nil
		default:
			return whole, err
		}
	}
}
