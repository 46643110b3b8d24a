package memberlist

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
)

// The texts were recorded from hashicorp/memberlist v0.7.0.
func TestTextsOfCreateThatProgramsCompare(t *testing.T) {
	label := strings.Repeat("l", 256)
	for want, change := range map[string]func(*Config){
		"key size must be 16, 24 or 32 bytes":                                            func(c *Config) { c.SecretKey = []byte("x") },
		`could not use "` + label + `" as a label: too long`:                             func(c *Config) { c.Label = label },
		`failed to get final advertise address: failed to parse advertise address "x y"`: func(c *Config) { c.AdvertiseAddr = "x y" },
	} {
		c := DefaultLANConfig()
		c.Name = "a"
		change(c)
		if err := c.Validate(); fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// v0.7.0 returns the error of the system. Programs look for it, and then send over a stream.
func TestPacketThatIsTooLargeHasTheErrorOfTheSystem(t *testing.T) {
	c := DefaultLANConfig()
	c.Name, c.BindAddr, c.BindPort, c.EnableCompression, c.LogOutput = "a", "127.0.0.1", 0, false, io.Discard
	m := start(t, c)
	err := m.SendBestEffort(m.LocalNode(), make([]byte, 70_000))
	if !errors.Is(err, ErrMessageTooLarge) || !errors.Is(err, syscall.EMSGSIZE) || !strings.HasSuffix(err.Error(), "message too long") {
		t.Errorf("got %v", err)
	}
}
