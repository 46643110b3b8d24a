package report

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/seal"
)

func TestWornKeyIsNamedOnceADay(t *testing.T) {
	const members = 1 << 21 // 1,024 messages of each reach the limit
	for _, test := range []struct {
		policy        seal.Policy
		sealed, lines int
	}{
		{seal.Compatible, 1024, 0},
		{seal.Compatible, 1025, 2},
		{seal.Preferred, 1025, 2},
		{seal.Required, 2049, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ring seal.Ring
			if err := ring.Add(bytes.Repeat([]byte{0x0a}, 32)); err != nil {
				t.Fatal(err)
			}
			for range test.sealed {
				if _, err := ring.Primary().SealOld(nil, 1, []byte{0}, nil); err != nil {
					t.Fatal(err)
				}
			}
			var lines strings.Builder
			r := Reporter{Log: logs.New(nil, nil, &lines), Meter: meter.New(nil)}
			for range 47 * 60 {
				r.Keys(&ring, members, test.policy)
				time.Sleep(time.Minute)
			}
			if n := strings.Count(lines.String(), "messages with key 8659c6c6"); n != test.lines {
				t.Errorf("%+v: %d lines:\n%s", test, n, lines.String())
			}
		})
	}
}
