package serf

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// The texts were recorded from hashicorp/serf v0.11.0.
func TestTextsThatProgramsCompare(t *testing.T) {
	run(t, func(c cluster) {
		for name, want := range map[string]string{
			"a b":                    "Node name contains invalid characters a b , Valid characters include all alpha-numerics and dashes and '.' ",
			strings.Repeat("n", 129): "Node name is 129 characters. Valid length is between 1 and 128 characters",
		} {
			c.equal("a bad name", errorOf(Create(&Config{NodeName: name, ValidateNodeNames: true})), want)
		}
		conf := c.config("a")
		conf.MemberlistConfig.SecretKey = []byte("x")
		c.equal("a bad key", errorOf(Create(conf)), "Failed to create memberlist: key size must be 16, 24 or 32 bytes")

		n := c.start("b", withOldKey, func(conf *Config) { conf.KeyringFile = filepath.Join(c.TempDir(), "missing", "keys") })
		if r, _ := n.KeyManager().InstallKey(newKey); !strings.HasPrefix(r.Messages["b"], "Failed to write keyring file: ") {
			c.Errorf("a missing folder: %q", r.Messages)
		}
		for value, want := range map[fmt.Stringer]string{
			MemberStatus(-1): "unknown MemberStatus: -1", EventType(9): "unknown event type: 9", &MemberEvent{Type: EventUser}: "unknown event type: 5",
		} {
			func() {
				defer func() { c.equal("panic", recover(), want) }()
				_ = value.String()
			}()
		}
	})
}

// Operators search for these lines of hashicorp/serf.
func TestLinesAboutForcedLeavesAndRefusedKeys(t *testing.T) {
	run(t, func(c cluster) {
		n := c.start("a", withOldKey)
		n.below().NotifyJoin(absentNode("b", 9))
		n.below().NotifyLeave(absentNode("b", 9))
		c.must(n.RemoveFailedNodePrune("b"))
		n.KeyManager().InstallKey("YQ==")
		n.KeyManager().UseKey(newKey)
		n.KeyManager().RemoveKey(oldKey)
		for _, line := range []string{
			"EventMemberLeave (forced): b 10.0.0.9",
			"EventMemberReap (forced): b 10.0.0.9",
			"Failed to install key: key size must be 16, 24 or 32 bytes",
			"Failed to change primary key: requested key is not in the keyring",
			"Failed to remove key: removing the primary key is not allowed",
		} {
			c.equal(line, n.logged("serf: "+line+"\n"), 1)
		}
	})
}
