package resolve

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlowFailureOfLibcIsATimeout(t *testing.T) {
	tryAgain := net.DNSError{Err: "Temporary failure in name resolution", IsTemporary: true}
	for name, tt := range map[string]struct {
		failure net.DNSError
		took    time.Duration
		want    bool
	}{
		"silence":                   {tryAgain, 10 * time.Second, true},
		"silence with timeout:1":    {tryAgain, time.Second, true},
		"silence, then myhostname":  {net.DNSError{Err: "device or resource busy"}, time.Second, true},
		"SERVFAIL or a closed port": {tryAgain, 200 * time.Millisecond, false},
		"the second server answers": {net.DNSError{IsNotFound: true}, 5 * time.Second, false},
		"cancelled":                 {net.DNSError{UnwrapErr: context.Canceled}, 5 * time.Second, false},
		"slow SERVFAIL in Go":       {net.DNSError{Server: "127.0.0.1:53", IsTemporary: true}, 4 * time.Second, false},
		"early deadline":            {net.DNSError{IsTimeout: true}, time.Millisecond, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := systemOf(t.Context())
			time.Sleep(tt.took)
			if got := TimedOut(s.explain("seed.test", &tt.failure)); got != tt.want {
				t.Errorf("%s: TimedOut is %v", name, got)
			}
		})
	}
}
