package agent

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestSplitAddress(t *testing.T) {
	for _, tc := range []struct {
		text string
		host string
		port int
		err  string
	}{
		{"10.0.0.1", "10.0.0.1", 7946, ""},
		{"10.0.0.1:80", "10.0.0.1", 80, ""},
		{"10.0.0.1:0", "10.0.0.1", 0, ""},
		{":80", "0.0.0.0", 80, ""},
		{"::1", "::1", 7946, ""},
		{"[::1]", "::1", 7946, ""},
		{"[::1]:80", "::1", 80, ""},
		{"[::1%lo]", "::1%lo", 7946, ""},
		{"[::1%lo]:80", "::1%lo", 80, ""}, // X40
		{"::1%lo]:80", "", 0, "is not an IP address"},
		{"[::1%lo]]", "", 0, "is not an IP address"},
		{"[::1]80", "", 0, "is not an IP address"},
		{"fd00::1:17946", "", 0, "write [fd00::1]:17946"},
		{"", "", 0, "is not an IP address"},
		{"localhost", "127.0.0.1", 7946, ""},
		{"localhost:80", "127.0.0.1", 80, ""},
		{"10.0.0.256", "", 0, "is not an IP address or a host name"},
		{"10.0.0.1:http", "", 0, "the port must be"},
		{"10.0.0.1:65536", "", 0, "the port must be"},
		{"10.0.0.1:-1", "", 0, "the port must be"},
	} {
		host, port, err := splitAddress(tc.text, "0.0.0.0", 7946)
		if host != tc.host || port != tc.port {
			t.Errorf("%q: got %q and %d, want %q and %d", tc.text, host, port, tc.host, tc.port)
		}
		if (err == nil) != (tc.err == "") || err != nil && !strings.Contains(err.Error(), tc.err) {
			t.Errorf("%q: error %v, want %q in it", tc.text, err, tc.err)
		}
	}
}

// parseAgent returns the options and the Config for a command line.
func parseAgent(t *testing.T, args ...string) (*Options, *memberlist.Config, error) {
	t.Helper()
	o, err := Load(args, environment{"MEMBERLIST_SOCKET": "off"}.lookup)
	if err != nil {
		return nil, nil, err
	}
	return o, o.Config, nil
}

type environment map[string]string

func (e environment) lookup(name string) (string, bool) {
	_, ok := e[name]
	return e.get(name), ok
}

func (e environment) get(name string) string {
	return e[name]
}

func TestAgentConfig(t *testing.T) {
	o, c, err := parseAgent(t,
		"-name", "n1", "-bind", "127.0.0.1:4000", "-advertise", "192.0.2.7",
		"-join", "a:1, b:2", "-join", "c", "-label", "blue", "-meta", "role=db", "-profile", "wan",
		"-key", strings.Repeat("0f", 32), "-leave-timeout", "2s", "-reclaim", "30s", "-wires", "-1", "-restart-tolerance", "3s")
	if err != nil {
		t.Fatal(err)
	}
	if c.Name != "n1" || c.BindAddr != "127.0.0.1" || c.BindPort != 4000 {
		t.Errorf("name and bind address: %q %q %d", c.Name, c.BindAddr, c.BindPort)
	}
	if c.AdvertiseAddr != "192.0.2.7" || c.AdvertisePort != 4000 {
		t.Errorf("the advertised port should be the bound one: %q %d", c.AdvertiseAddr, c.AdvertisePort)
	}
	if want := []string{"a:1", "b:2", "c"}; !slices.Equal(o.join, want) {
		t.Errorf("join %q, want %q", o.join, want)
	}
	if c.ProbeInterval != 5*time.Second || c.Label != "blue" || o.leaveTimeout != 2*time.Second {
		t.Errorf("profile, label, timeout: %v %q %v", c.ProbeInterval, c.Label, o.leaveTimeout)
	}
	if c.DeadNodeReclaimTime != 30*time.Second {
		t.Errorf("reclaim time: %v", c.DeadNodeReclaimTime)
	}
	if c.Wires != -1 || c.RestartTolerance != 3*time.Second {
		t.Errorf("wires and restart tolerance: %d %v", c.Wires, c.RestartTolerance)
	}
	if !c.EncryptionEnabled() {
		t.Error("the key is not in use")
	}
}

func TestAgentDefaults(t *testing.T) {
	_, c, err := parseAgent(t)
	if err != nil {
		t.Fatal(err)
	}
	if c.BindAddr != "0.0.0.0" || c.BindPort != 7946 {
		t.Errorf("default bind address = %q, port %d; want 0.0.0.0, 7946", c.BindAddr, c.BindPort)
	}
	if c.AdvertiseAddr != "" {
		t.Errorf("default AdvertiseAddr = %q, want none", c.AdvertiseAddr)
	}
	if c.ProbeInterval != time.Second {
		t.Errorf("default ProbeInterval = %v, want 1s", c.ProbeInterval)
	}
	if c.EncryptionEnabled() {
		t.Error("encryption is on by default, want off")
	}
	if host, err := os.Hostname(); err == nil && c.Name != host {
		t.Errorf("name %q, want the host's, %q", c.Name, host)
	}
}

func TestAgentRefusesBadFlags(t *testing.T) {
	for _, tc := range []struct {
		args []string
		err  string
	}{
		{[]string{"-profile", "moon"}, "-profile"},
		{[]string{"-log", "loud"}, "-log"},
		{[]string{"-wires", "9"}, "-wires"},
		{[]string{"-name", ""}, "is empty"},
		{[]string{"-advertise", "0.0.0.0"}, "-advertise"},
		{[]string{"-tag", "k=" + strings.Repeat("v", 506)}, "take 513 bytes"},
		{[]string{"-http", "7980"}, "-http"},
		{[]string{"-statsd-addr", "127.0.0.1:99999"}, "-statsd-addr"},
		{[]string{"-map", "on"}, "-map"},
		{[]string{"-map-rate", "0"}, "-map-rate"},
		{[]string{"-group", "zone/"}, "-group"},
		{[]string{"-history", "25h"}, "-history"},
		{[]string{"-expect", "0"}, "-expect"},
		{[]string{"-socket-group", "no such"}, "-socket-group"},
		{[]string{"-leave-timeout", "0s"}, "-leave-timeout"},
		{[]string{"-reclaim", "-1s"}, "-reclaim"},
		{[]string{"-restart-tolerance", "-1s"}, "-restart-tolerance"},
		{[]string{"-plain", "-tag", "a=b"}, "exclude -tag"},
		{[]string{"-meta", "m", "-tag", "a=b"}, "exclude -tag"},
		{[]string{"-join-once"}, "-join"},
		{[]string{"-join", ":7946"}, `-join ":7946": missing host`},
		{[]string{"-join", "10.0.0.1:"}, `-join "10.0.0.1:": invalid port`},
		{[]string{"-bind", "local host:1"}, "-bind"},
		{[]string{"-advertise", ":7946"}, "must have the IP address"},
		{[]string{"-advertise", "10.0.0.256"}, "-advertise"},
		{[]string{"-key", "short"}, "-key"},
		{[]string{"-key-file", filepath.Join(t.TempDir(), "none")}, "-key-file"},
		{[]string{"-key", strings.Repeat("0f", 16), "-key-file", "x"}, "exclude each other"},
		{[]string{"-meta", strings.Repeat("m", memberlist.MetaMaxSize+1)}, "takes 513 bytes"},
		{[]string{"-label", strings.Repeat("l", memberlist.LabelMaxSize+1)}, "label"},
	} {
		_, _, err := parseAgent(t, tc.args...)
		if err == nil || !strings.Contains(err.Error(), tc.err) {
			t.Errorf("%.40q: error %v, want %q in it", tc.args, err, tc.err)
		}
	}
	if _, _, err := parseAgent(t, "-meta", strings.Repeat("m", memberlist.MetaMaxSize), "-label", strings.Repeat("l", memberlist.LabelMaxSize)); err != nil {
		t.Errorf("metadata and label of the largest size: %v", err)
	}
}
