package tlstransport

import (
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/hubtest"
)

// untilRefused is a Delegate whose NotifyMsg sends to its own node until that fails.
type untilRefused struct {
	memberlist.NopDelegate
	send func() error
}

func (d untilRefused) NotifyMsg([]byte) {
	for d.send() == nil {
	}
}

// If the node went on accepting connections, Shutdown would give up on NotifyMsg, and log that.
func TestSendersGetAnErrorWhileShutdownDelivers(t *testing.T) {
	authority := hubtest.NewAuthority()
	sockets := func() *memberlist.NetTransport {
		return hubtest.Must(memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{"127.0.0.1"}}))
	}
	for kind, open := range map[string]func(name string) memberlist.Transport{
		"NetTransport": func(string) memberlist.Transport { return sockets() },
		"TLS": func(name string) memberlist.Transport {
			return hubtest.Must(New(Config{Listener: listen(), TLS: authority.Config(name)}))
		},
		"TLS on the port of Old": func(name string) memberlist.Transport {
			return hubtest.Must(New(Config{Old: sockets(), TLS: authority.Config(name)}))
		},
	} {
		start := func(name string, d memberlist.Delegate, log io.Writer) *memberlist.Memberlist {
			c := memberlist.DefaultLocalConfig()
			c.Name = name
			c.Transport = open(name)
			c.Delegate = d
			c.LogOutput = log
			m := hubtest.Must(memberlist.Create(c))
			t.Cleanup(func() { m.Shutdown() })
			return m
		}
		sender := start("sender", nil, io.Discard)
		d := new(untilRefused)
		log := new(hubtest.Member)
		receiver := start("receiver", d, log)
		to := receiver.LocalNode()
		refused := make(chan error, 1)
		d.send = func() error {
			err := sender.SendReliable(to, nil) // an empty message reaches no NotifyMsg
			if err != nil {
				refused <- err
			}
			return err
		}
		if err := errors.Join(receiver.Leave(time.Second), sender.SendReliable(to, []byte("work"))); err != nil {
			t.Fatal(kind, err)
		}
		receiver.Shutdown()
		if len(refused) == 0 || strings.Contains(log.Log(), "drops the rest") {
			t.Errorf("%s: %d sends have failed during Shutdown, want 1 and no warning; the log:\n%s", kind, len(refused), log.Log())
		}
	}
}
