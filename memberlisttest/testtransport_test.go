package memberlisttest_test

import (
	"io"
	"log"
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestTransportsOfThisModule(t *testing.T) {
	testkit.Slow(t)
	t.Run("NetTransport", func(t *testing.T) {
		memberlisttest.TestTransport(t, func(t *testing.T, _ string) memberlist.Transport {
			transport, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
				BindAddrs: []string{"127.0.0.1"}, Logger: log.New(io.Discard, "", 0),
			})
			if err != nil {
				t.Fatal(err)
			}
			return transport
		})
	})
	t.Run("MockTransport", func(t *testing.T) {
		var network memberlist.MockNetwork
		memberlisttest.TestTransport(t, func(_ *testing.T, name string) memberlist.Transport {
			return network.NewTransport(name)
		})
	})
	t.Run("Network", func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{Faults: memberlisttest.Faults{Loss: 0.1, Reorder: 0.1, Duplicate: 0.1}})
		defer network.Close()
		memberlisttest.TestTransport(t, func(_ *testing.T, name string) memberlist.Transport {
			return network.Transport(name)
		})
	})
}
