package wire

import "encoding/binary"

// LossReport is the value of Ping.Loss. It reports the percentage of pings to Node that got no ack:
//
//	percent[1] length[2] node length[2] by
//
// A later release may append fields.
type LossReport struct {
	Node    string
	By      string // the member that has measured it
	Percent int    // 0 says that Node has recovered
}

// Encode returns the report as bytes. Each name must be shorter than 64 KiB.
func (r LossReport) Encode() []byte {
	b := []byte{byte(r.Percent)}
	for _, name := range []string{r.Node, r.By} {
		b = binary.BigEndian.AppendUint16(b, uint16(len(name)))
		b = append(b, name...)
	}
	return b
}

// DecodeLossReport reads a report whose names have 1 to maxName bytes.
func DecodeLossReport(b []byte, maxName int) (r LossReport, ok bool) {
	if len(b) == 0 || b[0] > 100 {
		return LossReport{}, false
	}
	r.Percent = int(b[0])
	b = b[1:]
	for _, name := range []*string{&r.Node, &r.By} {
		if len(b) < 2 {
			return LossReport{}, false
		}
		n := int(binary.BigEndian.Uint16(b))
		if n == 0 || n > maxName || n > len(b)-2 {
			return LossReport{}, false
		}
		*name = string(b[2 : 2+n])
		b = b[2+n:]
	}
	return r, true
}
