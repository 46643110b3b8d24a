package memberlist

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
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

func TestTextsOfJoinThatProgramsCompare(t *testing.T) {
	if want := "no installed keys could decrypt the message"; ErrDecrypt.Error() != want {
		t.Errorf("got %q, want %q", ErrDecrypt, want)
	}
	released := &RemoteError{"N" + errNotForUs.Error()[1:]}
	if !errors.Is(released, errNotForUs) {
		t.Errorf("%v, as earlier releases send it, is not recognized", released)
	}
	c, _ := tapConfig("a")
	if _, err := start(t, c).Join([]string{"/x"}); !strings.Contains(fmt.Sprint(err), "failed to resolve /x: empty node name provided\n") {
		t.Errorf("got %v", err)
	}
}

func TestOneReasonToRefuseMembersHidesNoOther(t *testing.T) {
	c, _ := tapConfig("a")
	w := &logLines{}
	c.Logger.SetOutput(w)
	m := start(t, c)
	for i := range 2 * logs.Burst {
		m.refused(reason.Signature, fmt.Sprint("m", i), errors.New("frequent"))
	}
	m.refused(reason.Version, "old", errors.New("rare"))
	if !strings.Contains(w.text(), "'old': rare") {
		t.Errorf("the log:\n%s", w.text())
	}
}
