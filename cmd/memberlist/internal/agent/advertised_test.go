package agent

import (
	"net"
	"testing"

	"github.com/swimguard/memberlist"
)

func TestAgentAdvertisesLoopbackOnlyIfAsked(t *testing.T) {
	for _, tc := range []struct {
		bind, advertise, chosen string
		ok                      bool
	}{
		{"::", "", "127.0.0.1", false},
		{"::", "", "10.0.0.1", true},
		{"::", "127.0.0.1", "127.0.0.1", true},
		{"127.0.0.1", "", "127.0.0.1", true},
	} {
		c := &memberlist.Config{BindAddr: tc.bind, AdvertiseAddr: tc.advertise}
		if err := checkAdvertised(c, net.ParseIP(tc.chosen)); (err == nil) != tc.ok {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}
