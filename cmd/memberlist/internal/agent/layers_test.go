package agent

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// writeIn writes a file and returns its path.
func writeIn(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestFlagsOverEnvironmentOverFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "1.json", `{"node_name": "file", "label": "file", "log_level": "INFO", "role": "db", "start_join": ["a"], "retry_join": ["b"],
		"tags": {"zone": "file", "rack": 1}, "map_rate": 1000000, "http-host": ["file"], "event_handlers": ["user:x=echo a=b", "echo c"]}`)
	writeIn(t, ".", "2.json", "\ufeff"+`{"log": "ERR", "join": "c", "join-once": true, "tag": ["rack=2"], "encrypt_key": "`+strings.Repeat("0a", 16)+`"}`)
	writeIn(t, ".", "3.json.old", "not read")
	o, err := Load([]string{"-name=flag", "-tag=os=flag"}, environment{
		"MEMBERLIST_CONFIG": ".", "MEMBERLIST_NAME": "env", "MEMBERLIST_LABEL": "env", "MEMBERLIST_TAG": "os=env,zone=env", "MEMBERLIST_HTTP_HOST": "x,y",
	}.lookup)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []Setting{
		{"name", "flag", "flag"}, {"label", "env", "MEMBERLIST_LABEL"}, {"http-host", "x,y", "MEMBERLIST_HTTP_HOST"}, {"log", "ERR", "2.json"},
		{"join", "c,b,a", "2.json, 1.json"}, {"join-once", "true", "2.json"}, {"map-rate", "1000000", "1.json"}, {"history", "6h", "default"},
		{"tag", "os=flag,rack=2,role=db,zone=env", "flag, MEMBERLIST_TAG, 2.json, 1.json"}, {"key", "(hidden)", "2.json"}, {"on", "(hidden)", "1.json"},
	} {
		if !slices.Contains(o.Settings, want) {
			t.Errorf("%v is not among %v", want, o.Settings)
		}
	}
	if o.Config.ProbeHistory != 6*time.Hour {
		t.Errorf("ProbeHistory is %v", o.Config.ProbeHistory)
	}
}

func TestEmptyKeyDoesNotSwitchEncryptionOff(t *testing.T) {
	for arg, env := range map[string]environment{
		"-key=": nil, "-key-file=": nil, "-name=a": {"MEMBERLIST_KEY": ""}, "-config=" + writeIn(t, t.TempDir(), "x.json", `{"encrypt_key": ""}`): nil,
		"-serf-rpc-key=": nil, "-serf-rpc-key-file=": nil, "-name=b": {"MEMBERLIST_SERF_RPC_KEY": ""}, "-webhook-key-file=": nil,
	} {
		if _, err := Load([]string{arg}, env.lookup); err == nil || !strings.Contains(err.Error(), "is empty") {
			t.Errorf("%s, %v: %v", arg, env, err)
		}
	}
}

func TestWrongFilesAreNamed(t *testing.T) {
	for text, want := range map[string]string{
		`{"nmae": "a"}`:        `x.json: unknown key "nmae"; the nearest is "name"`,
		"{\n\"name\": a}":      "x.json, line 2: invalid character",
		``:                     "x.json, line 1: unexpected end",
		`[]`:                   "must hold one JSON object",
		`{"name": ["a", "b"]}`: "name takes one value",
		`{"history": 5}`:       `x.json: -history: must be a time`,
		`{"map": "on"}`:        `x.json: -map: must be`,
		`{"config": "y"}`:      "cannot be set in a file",
	} {
		if _, _, err := parseAgent(t, "-config", writeIn(t, t.TempDir(), "x.json", text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q in it", text, err, want)
		}
	}
}

func TestHangUpReloads(t *testing.T) {
	t.Chdir(t.TempDir())
	writeIn(t, ".", "a.json", `{"tag": "v=1"}`)
	writeIn(t, ".", "keys", strings.Repeat("0a", 16))
	withTerminals(t, func(t *testing.T, open openFunc) {
		a := open("a", "-config a.json -key-file keys -json")
		writeIn(t, ".", "a.json", `{"tag": "v=2", "log": "info", "label": "blue"}`)
		writeIn(t, ".", "keys", "half written")
		a.hangUp <- os.Interrupt
		a.shows(`"level":"ERROR","msg":"reloading has failed"`)
		if tags := a.node.LocalMember().Tags; tags["v"] != "1" {
			t.Errorf("a failed reload has set %v", tags)
		}

		writeIn(t, ".", "keys", strings.Repeat("0b", 16))
		a.hangUp <- os.Interrupt
		if !strings.Contains(a.text(), `"event":"reloaded"`) { // not with a.shows, because the two outputs mix in any order
			t.Error("the agent has not printed the reload")
		}
		a.shows(`takes a restart","setting":"label"`)
		open("b", "-key-file keys -join "+firstAgent).shows("joined    a  10.0.0.1:7946  v=2")
		if n := len(a.o.Config.Keyring.GetKeys()); n != 1 {
			t.Errorf("%d keys are left", n)
		}
	})
}

func TestVariableWithSerfsNameGetsOurs(t *testing.T) {
	fs := new(flag.FlagSet)
	DescribeFlags(fs)
	for _, entry := range []string{"MEMBERLIST_ENCRYPT=x", "MEMBERLIST_ENCRYPT_KEY=x"} {
		if err := CheckVariables(fs, []string{entry}); err == nil || !strings.HasSuffix(err.Error(), "use MEMBERLIST_KEY") {
			t.Errorf("%s: %v", entry, err)
		}
	}
}

func TestVariableWithTwoKeysIsRefused(t *testing.T) {
	env := environment{"MEMBERLIST_KEY": strings.Repeat("0a", 16) + "\n" + strings.Repeat("0b", 16)}
	if _, err := Load(nil, env.lookup); err == nil || err.Error() != "MEMBERLIST_KEY takes one line" {
		t.Errorf("got %v", err)
	}
}

func TestVariablesOfAnInstallationAreNoSettings(t *testing.T) {
	fs := new(flag.FlagSet)
	DescribeFlags(fs)
	for name, ignored := range map[string]bool{
		"VERSION": true, "SHA256": true, "DOWNLOAD_URL": true, "HOME": true, "UID": true, "IMAGE_TAG": true,
		"SEAL_VERSION": false, "KEY_URL": false, "SECRET": false, "USER_EVENT_LIMIT": false, "SHARED_KEY": false,
	} {
		if err := CheckVariables(fs, []string{variablePrefix + name + "=1"}); (err == nil) != ignored {
			t.Errorf("%s: %v", name, err)
		}
	}
}
