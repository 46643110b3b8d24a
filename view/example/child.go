package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"

	"github.com/swimguard/memberlist"
)

const (
	loopback = "127.0.0.1"

	// childVar is the environment variable that makes this program a member. It holds the settings.
	childVar = "VIEW_EXAMPLE_MEMBER"
)

type settings struct {
	Name, Dir string
	Port      int
	Seeds     []string
	Key       []byte
}

// runChild runs a member on a cable. Lines on standard input cut and mend the cable.
func runChild(ctx context.Context) error {
	var s settings
	if err := json.Unmarshal([]byte(os.Getenv(childVar)), &s); err != nil {
		return err
	}
	sockets, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{BindAddrs: []string{loopback}, BindPort: s.Port})
	if err != nil {
		return err
	}
	fmt.Println("listens", sockets.GetAutoBindPort())
	cable := newCable(sockets)
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			cable.cut.Store(lines.Text() == "cut")
		}
		os.Exit(1) // the parent has ended
	}()

	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.Transport = s.Name, cable
	conf.SecretKey, conf.SealPolicy = s.Key, memberlist.SealRequired
	return member(ctx, conf, s.Dir, s.Seeds)
}
