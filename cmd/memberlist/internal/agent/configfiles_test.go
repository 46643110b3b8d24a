package agent

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

var someKey = strings.Repeat("0a", 16)

// inFolderWith makes a new working directory with these files.
func inFolderWith(t *testing.T, files map[string]string) {
	t.Chdir(t.TempDir())
	for name, text := range files {
		if dir, _, ok := strings.Cut(name, "/"); ok {
			os.Mkdir(dir, 0o700)
		}
		writeIn(t, ".", name, text)
	}
}

func TestEveryConfigIsRead(t *testing.T) {
	inFolderWith(t, map[string]string{
		"key.json":      `{"encrypt_key": "` + someKey + `", "name": "weak", "join": "a"}`,
		"host.json":     "// this host\n" + `{"name": "strong", "join": "b", "key": null,}`,
		"my d/1.JSON":   `{"encrypt_key": "` + someKey + `", "name": "weak", "join": "a"}`,
		"my d/.#1.json": "an editor's lock",
	})
	for _, test := range []struct {
		variable string
		args     []string
	}{
		{"", []string{"-config", "key.json", "-config", "host.json"}},
		{"", []string{"-config", "my d", "-config", "host.json", "-config", "./host.json"}},
		{" ", []string{"-config", "key.json", "-config", "host.json"}},
		{"key.json", []string{"-config", "host.json"}},
		{"key.json,host.json", nil},
		{"key.json host.json\r", nil},
		{"key.json" + string(os.PathListSeparator) + "host.json", nil},
		{"my d\nhost.json", nil},
		{`"my d", "host.json"`, nil},
	} {
		env := environment{}
		if test.variable != "" {
			env["MEMBERLIST_CONFIG"] = test.variable
		}
		o, err := Load(test.args, env.lookup)
		if err != nil {
			t.Errorf("%q: %v", test, err)
		} else if !o.Config.EncryptionEnabled() || o.name != "strong" || o.join.String() != "b,a" {
			t.Errorf("%q: got %v", test, o.Settings)
		}
	}
}

func TestSlipsSwitchNoProtectionOff(t *testing.T) {
	refused := func(want string, env environment, args ...string) {
		t.Helper()
		if _, err := Load(args, env.lookup); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q, %q: got %v, want %q in it", args, env, err, want)
		}
	}
	inFolderWith(t, map[string]string{"none/key.yaml": "", "notepad/a.json": "{}", "notepad/key.json.txt": "{}"})
	for _, key := range []string{"encrypt_key", "keyring_file", "rpc_auth", "webhook-key-file", "identity", "authority", "require-identity", "seal", "lock-keys", "label"} {
		for _, blank := range []string{"null", "[]", "{}", "[null]"} {
			refused("x.json: ", nil, "-config", writeIn(t, ".", "x.json", fmt.Sprintf("{%q: %s}", key, blank)))
		}
	}
	for _, name := range []string{"KEY", "CONFIG", "SEAL", "REQUIRE_IDENTITY", "LOCK_KEYS"} {
		for _, blank := range []string{"", "\r", `""`} {
			refused("is empty", environment{"MEMBERLIST_" + name: blank})
		}
	}
	for _, text := range []string{`{"rpc_auth": false}`, `{"rpc_auth": {"a": "b"}}`, `{"snapshot_path": false}`, `{"tags_file": [true]}`} {
		refused("must be a text", nil, "-config", writeIn(t, ".", "x.json", text))
	}
	refused("given twice", nil, "-config", writeIn(t, ".", "x.json", `{"key": "`+someKey+`", "key": null}`))
	refused("same setting", nil, "-config", writeIn(t, ".", "x.json", `{"lock-keys": false, "lock_keys": true}`))
	refused("is empty", nil, "-config", "")
	refused("has no file *.json", nil, "-config", "none")
	refused("key.json.txt would not be read", nil, "-config", "notepad")
	refused("missing.json", nil, "-config", "notepad/a.json,missing.json")
}

func TestValuesAsUsersWriteThem(t *testing.T) {
	inFolderWith(t, nil)
	for _, test := range []struct{ source, text, name, want string }{
		{"MEMBERLIST_LABEL", "\ufeff\"prod\" \r", "label", "prod"},
		{"MEMBERLIST_LABEL", "my prod #1", "label", "my prod #1"},
		{"MEMBERLIST_TAG", "a=1, b=\"2\";c=3\r\n# d=4\r\n", "tag", "a=1,b=2,c=3"},
		{"MEMBERLIST_TAG", "a=x y,b=#2", "tag", `a="x y",b=#2`},
		{"MEMBERLIST_TAG", "a=rack #2", "tag", `a="rack #2"`},
		{"MEMBERLIST_TAG", "a=x;y", "tag", "a=x;y"},
		{"MEMBERLIST_META", "\"a\" \r", "meta", `"a" `},
		{"-label", "prod\r", "label", "prod"},
		{"-label", "' prod'", "label", " prod"},
		{"-meta", "\"a\"\n", "meta", "\"a\"\n"},
		{"-meta", "run -key=x", "meta", "run -key=x"},
		{"-tag", "a= b \r", "tag", `a=" b "`},
		{"file", `{"encrypt_key": "` + someKey + `", "key": ""}`, "key", "(hidden)"},
		{"file", `{"encrypt_key": "", "key": "` + someKey + `"}`, "key", "(hidden)"},
		{"file", `{"node_name": "a", "name": "b"}`, "name", "b"},
		{"file", `{"node_name": null, "label": "x"}`, "label", "x"},
		{"-http-host", "a b;c", "http-host", "a,b,c"},
		{"-join", `["a:1", "b:1"]`, "join", "a:1,b:1"},
		{"file", `{"tags": {"v": 1.10, "id": 12345678901234567890}}`, "tag", "id=12345678901234567890,v=1.10"},
		{"file", `{"map_rate": 1e6}`, "map-rate", "1000000"},
		{"file", `{"label": "prod\r\n"}`, "label", "prod"},
	} {
		env, args := environment{}, []string{test.source, test.text}
		if test.source == "file" {
			args = []string{"-config", writeIn(t, ".", "x.json", test.text)}
		} else if test.source[0] != '-' {
			env[test.source], args = test.text, nil
		}
		o, err := Load(args, env.lookup)
		if err != nil {
			t.Errorf("%q: %v", test, err)
		} else if got := o.Settings[slices.IndexFunc(o.Settings, func(s Setting) bool { return s.Name == test.name })]; got.Value != test.want {
			t.Errorf("%q: got %q", test, got.Value)
		}
	}
}

func TestOwnFileAmongTheSettingsIsNamed(t *testing.T) {
	for _, tt := range []struct{ flag, value, text string }{
		{"key-file", "d/m.json", `["` + someKey + `"]`},
		{"tags-file", "./d/m.json", `{"zone": "a"}`},
		{"tags-file", "d/m.json", `{"role": "web"}`},
		{"snapshot", "d/m.json", "clock: 1\n"},
		{"join", "file:d/m.json", `["10.0.0.1"]`},
		{"on", "trouble=template:d/m.json http://h", `{"routing_key": "x"}`},
	} {
		for _, source := range []string{"d/a.json", "d/z.json", "flag"} {
			inFolderWith(t, map[string]string{"d/m.json": tt.text, source: fmt.Sprintf("{%q: %q}", tt.flag, tt.value)})
			args := []string{"-config", "d"}
			if source == "flag" {
				args = append(args, "-"+tt.flag, tt.value)
			}
			if _, err := Load(args, environment{}.lookup); !strings.Contains(fmt.Sprint(err), "m.json belongs to -"+tt.flag) {
				t.Errorf("-%s from %s: %v", tt.flag, source, err)
			}
		}
	}
	inFolderWith(t, map[string]string{"d/a.json": `{"tags_file": "d/tags.json", "snapshot": "d/snapshot"}`})
	if o, err := Load([]string{"-config", "d"}, environment{}.lookup); err != nil {
		t.Error(err)
	} else if len(o.warnings) != 1 || !strings.Contains(o.warnings[0], "belongs to -tags-file") {
		t.Errorf("before the file is written: %q", o.warnings)
	}
}
