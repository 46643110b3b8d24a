package agent

import (
	"net"
	"os"
	"slices"
	"strings"
	"testing"
)

// settingsOf returns the flags that have no default value, as "name=value", or the error.
func settingsOf(asSerf bool, args ...string) string {
	o, err := load(args, environment{}.lookup, asSerf)
	if err != nil {
		return err.Error()
	}
	var given []string
	for _, s := range o.Settings {
		if s.Source != "default" && s.Name != "config" {
			given = append(given, s.Name+"="+s.Value)
		}
	}
	return strings.Join(given, " ")
}

func TestSerfsFlagsAndKeysGiveTheSameSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	key := strings.Repeat("A", 43) + "="
	writeIn(t, ".", "keys", `["`+key+`"]`)
	for _, tc := range []struct{ flags, keys, want string }{
		{"-node a", `"node_name": "a"`, "name=a"},
		{"-role web", `"Role": "web"`, "tag=role=web"},
		{"-tag a=1", `"tags": {"a": "1"}`, "tag=a=1"},
		{"-bind localhost:1 -advertise localhost", `"bind": "localhost:1", "advertise": "localhost"`, "advertise=localhost bind=localhost:1"},
		{"-encrypt " + key, `"encrypt_key": "` + key + `"`, "key=(hidden)"},
		{"-keyring-file keys", `"keyring_file": "keys"`, "key-file=keys"},
		{"-event-handler true", `"event_handlers": ["true"]`, "on=(hidden)"},
		{"-log-level ERR -profile wan -protocol 4", `"log_level": "ERR", "profile": "wan", "protocol": 4`, "log=ERR profile=wan protocol=4"},
		{"-retry-join a -retry-interval 2s -retry-max 3 -replay", `"retry_join": ["a"], "retry_interval": "2s", "retry_max_attempts": 3, "replay_on_join": true`,
			"join=a replay=true retry-interval=2s retry-max=3"},
		{"-snapshot s -rejoin -tags-file t", `"snapshot_path": "s", "rejoin_after_leave": true, "tags_file": "t"`, "rejoin=true snapshot=s tags-file=t"},
		{"-rpc-addr localhost:1 -serf-rpc-key k -broadcast-timeout 2s", `"rpc_addr": "localhost:1", "rpc_auth": "k", "broadcast_timeout": "2s"`,
			"leave-timeout=2s serf-rpc=localhost:1 serf-rpc-key=(hidden)"},
		{"-discover= -mdns-disable-ipv4=false", `"discover": "", "mdns": {"interface": "", "disable_ipv4": false}, "MsgpackUseNewTimeFormat": true`, ""},
	} {
		file := writeIn(t, ".", "c.json", "{"+tc.keys+"}")
		for _, asSerf := range []bool{false, true} {
			for _, args := range [][]string{strings.Fields(tc.flags), {"-config-file", file}} {
				if got := settingsOf(asSerf, args...); got != tc.want {
					t.Errorf("%q with %s, as serf %v: %s, want %s", args, tc.keys, asSerf, got, tc.want)
				}
			}
		}
	}
}

// Serf knows only base64, so it takes the output of "openssl rand -hex 16" for 24 bytes.
func TestNameSerfReadsDigitsAsBase64(t *testing.T) {
	digits := strings.Repeat("0f", 16)
	for _, arg := range []string{"-encrypt=" + digits, "-keyring-file=" + writeIn(t, t.TempDir(), "keys", `["`+digits+`"]`)} {
		for asSerf, want := range map[bool]int{false: 16, true: 24} {
			o, err := load([]string{arg}, environment{}.lookup, asSerf)
			if err != nil {
				t.Fatal(err)
			} else if got := len(o.Config.Keyring.GetPrimaryKey()); got != want {
				t.Errorf("%s, as serf %v: %d bytes, want %d", arg, asSerf, got, want)
			}
		}
	}
}

func TestNameSerfDecidesWhatContradicts(t *testing.T) {
	t.Chdir(t.TempDir())
	os.Mkdir("empty", 0o700)
	writeIn(t, ".", "key.json", `{"encrypt_key": "`+someKey+`"}`)
	writeIn(t, ".", "blank.json", `{"encrypt_key": "", "broadcast_timeout": "0s", "label": ""}`)
	writeIn(t, ".", "label.json", `{"label": "prod"}`)
	writeIn(t, ".", "long", `{"a": "`+strings.Repeat("a", 512)+`"}`)
	writeIn(t, ".", "cut", `{"a": `)
	for line, want := range map[string][2]string{ // under the own name, and as serf
		"-join a":                   {"join=a", "start-join=a"},
		"-tag a=1 -tag a=2":         {"given twice", "tag=a=2"},
		"-tag a=1 -tags-file t":     {"tag=a=1 tags-file=t", "-tags-file excludes -tag"},
		"-rpc-addr 0.0.0.0:1":       {"needs -serf-rpc-key-file", "serf-rpc=0.0.0.0:1"},
		"-config-dir empty -role x": {"has no file", "tag=role=x"},
		"-node= -role x":            {"-name is empty", "tag=role=x"},
		"-encrypt= -role x":         {"-key is empty", "tag=role=x"},
		"-discover x":               {"no mDNS; name some members with -retry-join", "no mDNS"},
		"-snapshot none/s":          {"make that directory", "make that directory"},
		"-tags-file empty":          {"not a regular file", "not a regular file"},
		"-iface none":               {`-iface: `, `-iface: `},
		"-snapshto s":               {"the nearest is -snapshot", "the nearest is -snapshot"},

		"-rejoin true":                    {`unexpected argument "true"`, "rejoin=true"},
		"-config-file empty -role x":      {"has no file", "tag=role=x"},
		"-config-file key.json -encrypt=": {"key=(hidden)", "key=(hidden)"},
		"-config-file blank.json -role x": {"-key is empty", "tag=role=x"},
		"-role x -snapshot " + os.DevNull: {"tag=role=x", "tag=role=x"},
		"-snapshot s -tags-file ./s":      {"a file of its own", "a file of its own"},
		"-snapshot cut -keyring-file cut": {"a file of its own", "a file of its own"},
		"-tags-file long":                 {"take some out of long", "take some out of long"},
		"-tags-file cut":                  {"repair the file, or delete it", "repair the file, or delete it"},

		"-config-file key.json -snapshot key.json":                              {"a file of its own", "a file of its own"},
		"-config-file key.json -config-file label.json -config-file blank.json": {"key=(hidden) label=prod", "key=(hidden) label=prod"},
	} {
		for i, asSerf := range []bool{false, true} {
			if got := settingsOf(asSerf, strings.Fields(line)...); !strings.Contains(got, want[i]) {
				t.Errorf("%s, as serf %v: %s, want %s", line, asSerf, got, want[i])
			}
		}
	}
	if got := settingsOf(false, "-datacenter", "x"); got != "unknown flag -datacenter" {
		t.Errorf("a hint for a name that is near to none: %s", got)
	}
}

func TestNoSlipLosesTheKey(t *testing.T) {
	inFolderWith(t, map[string]string{"brace.json": `{"tags": {"a": "1", "encrypt_key": "` + someKey + `"}}`})
	for line, want := range map[string]string{ // | separates the words
		"–encrypt=K":                 "argument 1 looks like",
		"encrypt=K":                  "argument 1 looks like",
		" -encrypt=K":                "argument 1 looks like",
		"--|-encrypt=K":              "argument 2 looks like",
		"-rejoin|K":                  "argument 2 looks like",
		"-config-file|a.json|b.json": "argument 3 looks like",
		"-node|-encrypt|K":           "-node has no value",
		"-role|-encrypt=K":           "-role has no value",
		"-tag|-key=K":                "-tag has no value",
		"-label|--key-file|keys":     "-label has no value",
		"-snapshot|-config-dir=d":    "-snapshot has no value",
		"-event-handler|-encrypt=K":  "-event-handler has no value",
		"-meta|-key=K":               "-meta has no value",
		"-encrypt K":                 "are one word",
		"-node=a -encrypt=K":         "in its value",
		"-tag|a=b -encrypt K":        "in its value",
		"-config-file|brace.json":    "encrypt_key is among the tags",

		"-event-handler|run -key=x": "on=(hidden)",
		"-tag|key=run -config x":    `tag=key="run -config x"`,
		"-label|-keys|-node|my-key": "label=-keys name=my-key",
	} {
		for _, asSerf := range []bool{false, true} {
			got := settingsOf(asSerf, strings.Split(strings.ReplaceAll(line, "K", someKey), "|")...)
			if !strings.Contains(got, want) || strings.Contains(got, someKey) {
				t.Errorf("%s, as serf %v: %s, want %s", line, asSerf, got, want)
			}
		}
	}
}

func TestConfigFileMergesAsSerfDoes(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "1.json", `{"node_name": "a", "role": "web", "event_handlers": ["echo 1"], "retry_join": ["x"], "rejoin_after_leave": true, "protocol": 4}`)
	writeIn(t, ".", "2.json", `{"node_name": "", "tags": {"role": "db"}, "event_handlers": ["echo 2"], "rejoin_after_leave": false, "protocol": 0}`)
	for _, asSerf := range []bool{false, true} {
		o, err := load([]string{"-event-handler", "echo 3", "-retry-join=y", "-config-dir", "."}, environment{}.lookup, asSerf)
		if err != nil {
			t.Fatal(err)
		}
		var order string
		for _, text := range o.on.texts {
			order += text[len(text)-1:]
		}
		if o.name != "a" || o.tags["role"] != "web" {
			t.Errorf("asSerf %v: name = %q, role = %q; want a, web", asSerf, o.name, o.tags["role"])
		}
		if order != "123" {
			t.Errorf("asSerf %v: handlers in the order %s, want 123", asSerf, order)
		}
		if len(o.join) != 2 {
			t.Errorf("asSerf %v: addresses to join = %v, want 2", asSerf, o.join)
		}
		if !o.serf.conf.RejoinAfterLeave || o.serf.protocol != 4 {
			t.Errorf("asSerf %v: RejoinAfterLeave = %v, protocol = %d; want true, 4", asSerf, o.serf.conf.RejoinAfterLeave, o.serf.protocol)
		}
	}
}

func TestInterfaceGivesItsAddress(t *testing.T) {
	all, _ := net.Interfaces()
	i := slices.IndexFunc(all, func(i net.Interface) bool { return i.Flags&net.FlagLoopback != 0 })
	if i < 0 {
		t.Skip("no loopback interface")
	}
	if _, c, err := parseAgent(t, "-iface", all[i].Name, "-bind", ":1"); err != nil || c.BindAddr != "127.0.0.1" || c.BindPort != 1 {
		t.Errorf("%+v, %v", c, err)
	}
	if _, _, err := parseAgent(t, "-iface", all[i].Name, "-bind", "192.0.2.1"); err == nil || !strings.Contains(err.Error(), "does not have the address") {
		t.Error(err)
	}
}
