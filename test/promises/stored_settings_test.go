package promises

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// settingsFiles are in testdata/input. There are several, because some settings exclude each other. The last
// one has the keys of Serf's configuration file, for which there are no variables.
var settingsFiles = []string{"settings.json", "settings-plain.json", serfSettings}

const serfSettings = "settings-serf.json"

// notSettings are the flags that no stored file has to show under their own name.
var notSettings = []string{
	"config", "print-config", "json", // settingsOf uses these
	"broadcast-timeout", "config-dir", "config-file", "encrypt", "keyring-file", "log-level", "node", "retry-join", "rpc-addr", // aliases
	"role", "event-handler", "start-join", // shown as -tag, -on and -join
	"discover", "mdns-disable-ipv4", "mdns-disable-ipv6", "mdns-iface", // refused
}

// writeSettings needs the key files, the identity and the token, which the settings name.
func writeSettings(t *testing.T, release *tree, dir string, c *content) {
	fill := strings.NewReplacer("AUTHORITY", c.Authority, "CERTIFICATE", strings.TrimSpace(readFile(t, dir, "certificate")), "KEY", testKeys[0])
	unset := release.flags(t, "agent")
	c.Settings = map[string]map[string]string{}
	for _, name := range settingsFiles {
		writeFile(t, dir, name, fill.Replace(readFile(t, "testdata/input", name)))
		c.Settings[name] = settingsOf(t, release, dir, nil, "-config", name)
		maps.DeleteFunc(unset, func(flag, _ string) bool { return c.Settings[name][flag] != "" })
	}
	for flag := range unset {
		if !slices.Contains(notSettings, flag) {
			t.Errorf("no file in testdata/input sets -%s; add it to one of %q", flag, settingsFiles)
		}
	}
}

// openSettings reads each file, and then the same settings from the environment.
func openSettings(t *testing.T, tr *tree, dir string, c content) {
	if len(c.Settings) == 0 {
		t.Fatal(contentFile, "has no settings")
	}
	for name, want := range c.Settings {
		sources := map[string]map[string]string{name: settingsOf(t, tr, dir, nil, "-config", name)}
		if name != serfSettings {
			sources["the variables for "+name] = settingsOf(t, tr, dir, variables(t, readFile(t, dir, name)))
		}
		for source, got := range sources {
			for flag, value := range want {
				if got[flag] != value {
					t.Errorf("%s: -%s is %q, want %q", source, flag, got[flag], value)
				}
			}
		}
	}
}

// settingsOf returns the settings that come from files and variables.
func settingsOf(t *testing.T, tr *tree, dir string, variables []string, flags ...string) map[string]string {
	cmd := tr.command(t.Context(), t, dir, append([]string{"agent", "-print-config", "-json"}, flags...)...)
	cmd.Env = append(cmd.Env, variables...)
	out, err := output(cmd)
	must(t, err)
	var printed struct {
		Config []struct{ Name, Value, Source string }
	}
	must(t, json.Unmarshal([]byte(out), &printed))
	settings := map[string]string{}
	for _, s := range printed.Config {
		if s.Source != "default" && s.Source != "flag" {
			settings[s.Name] = s.Value
		}
	}
	return settings
}

// variables returns the environment that says the same as a file of settings.
func variables(t *testing.T, file string) (env []string) {
	var settings map[string]any
	must(t, json.Unmarshal([]byte(file), &settings))
	for key, value := range settings {
		var lines []string
		switch value := value.(type) {
		case []any:
			for _, item := range value {
				lines = append(lines, fmt.Sprint(item))
			}
		case map[string]any:
			for name, item := range value {
				lines = append(lines, fmt.Sprint(name, "=", item))
			}
		default:
			lines = []string{fmt.Sprint(value)}
		}
		env = append(env, "MEMBERLIST_"+strings.ToUpper(strings.ReplaceAll(key, "-", "_"))+"="+strings.Join(lines, "\n"))
	}
	return env
}

func writeSeeds(t *testing.T, _ *tree, dir string, c *content) {
	c.Seeds = []string{"127.0.0.1:7001", "127.0.0.1:7002", "127.0.0.1:7003"}
	writeFile(t, dir, "seeds", fmt.Sprintf("# The seeds of a cluster for tests.\n%s\r\n\n  %s\t%s # two on a line\n", c.Seeds[0], c.Seeds[1], c.Seeds[2]))
}

// openSeeds puts the address of a lone agent in the place of each stored one, because the stored ports may be in use.
// The seeds do not know each other, so each one that the agent lists is one that it has read.
func openSeeds(t *testing.T, tr *tree, dir string, c content) {
	var seeds []*agent
	var replacements []string
	for i, addr := range c.Seeds {
		seeds = append(seeds, tr.start(t, dir, fmt.Sprint("seed", i)))
		replacements = append(replacements, addr, seeds[i].addr)
	}
	if len(seeds) == 0 {
		t.Fatal(contentFile, "has no seeds")
	}
	writeFile(t, dir, "seeds", strings.NewReplacer(replacements...).Replace(readFile(t, dir, "seeds")))
	a := tr.start(t, dir, "a", "-join", "file:seeds", "-join-once")
	for _, seed := range seeds {
		a.await(t, fmt.Sprint("the join of ", seed), func() bool { return a.lists(seed) })
	}
}
