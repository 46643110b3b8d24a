package wire

import (
	"bytes"
	"testing"
)

func TestLossReport(t *testing.T) {
	const encoded = "\x58\x00\x03web\x00\x02db"
	want := LossReport{Node: "web", By: "db", Percent: 88}
	var ping Ping
	if _, err := ping.Decode(Ping{Loss: want.Encode()}.Append(nil)[1:]); err != nil || !bytes.Equal(ping.Loss, []byte(encoded)) {
		t.Errorf("%q, %v", ping.Loss, err)
	}
	if got, ok := DecodeLossReport([]byte(encoded+"a later field"), 3); !ok || got != want {
		t.Errorf("with a later field: DecodeLossReport = %+v, %v; want %+v, true", got, ok, want)
	}
	bad := []string{"\x65" + encoded[1:], "\x58\x00\x00\x00\x02db", "\x58\x00\x04long\x00\x02db"}
	for n := range len(encoded) {
		bad = append(bad, encoded[:n])
	}
	for _, b := range bad {
		if got, ok := DecodeLossReport([]byte(b), 3); ok {
			t.Errorf("%q gives %+v", b, got)
		}
	}
}

func TestTotalLossCanBeReported(t *testing.T) {
	want := LossReport{Node: "a", By: "b", Percent: 100}
	if got, ok := DecodeLossReport(want.Encode(), 1); !ok || got != want {
		t.Errorf("DecodeLossReport = %+v, %v; want %+v, true", got, ok, want)
	}
}
