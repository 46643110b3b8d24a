package serf

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestNodeWorksWithToleratedMistakes(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"unnamed":      func(c *Config) { c.NodeName, c.ValidateNodeNames = "", true },
		"no-unit":      func(c *Config) { c.MemberlistConfig.GossipInterval = 1 },
		"tiny-packets": func(c *Config) { c.MemberlistConfig.UDPBufferSize = 1 },
		"negative":     func(c *Config) { c.MemberlistConfig.RetransmitMult, c.MemberlistConfig.HandoffQueueDepth = -1, -1 },
	} {
		run(t, func(c cluster) {
			a, b := c.start(name, change), c.start("b")
			if _, err := b.Join([]string{a.LocalMember().Address()}, false); err != nil {
				c.Fatal(name, err)
			}
			pass(time.Second)
			for _, n := range []*node{a, b} {
				q, err := n.Query("who", nil, nil)
				if err != nil {
					c.Fatal(name, err)
				}
				var from []string
				for r := range q.ResponseCh() {
					from = append(from, r.From)
				}
				slices.Sort(from)
				if !slices.Equal(from, []string{"b", name}) {
					c.Errorf("%s: %s has answers from %q", name, n.name, from)
				}
			}
			a.Shutdown()
			if strings.Contains(a.lines.String(), "NodeName is empty") != (name == "unnamed") {
				c.Errorf("%s: log:\n%s", name, &a.lines)
			}
		})
	}
}

func TestMetadataOfMemberlistIsRefused(t *testing.T) {
	for _, version := range []uint8{2, 5} { // version 2 has no metadata without a role
		run(t, func(c cluster) {
			conf := c.config("a")
			conf.ProtocolVersion, conf.MemberlistConfig.Meta = version, []byte("x")
			_, errCreate := Create(conf)
			n := c.start("b", func(conf *Config) { conf.ProtocolVersion = version })
			for _, err := range []error{errCreate, n.list.SetMeta(t.Context(), []byte("x"))} {
				if err == nil || !strings.Contains(err.Error(), "SetTags") {
					t.Errorf("version %d: %v", version, err)
				}
			}
		})
	}
}
