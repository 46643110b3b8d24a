package agent

import "fmt"

// keyFlags are the flags that supply a key. An empty value does not override a key from a source of
// lower priority. If no source supplies a key, checkBlanks reports the empty value.
var keyFlags = []string{"key", "key-file", "serf-rpc-key", "serf-rpc-key-file"}

// serfBlanks has a warning for each security setting that Serf treats as unset if empty. Templates
// for Serf rely on that.
var serfBlanks = map[string]string{
	"key":          "encrypt_key is empty, so nothing is encrypted",
	"key-file":     "keyring_file is empty, so nothing is encrypted",
	"serf-rpc-key": "rpc_auth is empty, so RPC clients need no key",
}

// checkBlanks refuses a security setting, or -name, that is given with an empty value. A script or
// a template may have failed to fetch the value, and that must not switch a protection off or
// rename the member. When the command is invoked as serf, the settings in serfBlanks only cause a
// warning.
func (l layers) checkBlanks() error {
	o := l.o
	given := func(name string) bool { return l.sources[name] != nil }
	for name, empty := range map[string]bool{"start-join": len(o.serf.startJoin) == 0, "join": len(o.join) == 0 && o.serf.retryMax > 0} {
		if o.serf.invokedAsSerf && empty && given(name) {
			return fmt.Errorf("-%s has no address; to start alone, leave it out", name)
		}
	}
	hasKey := o.key+o.keyFile != ""
	hasRPCKey := o.rpc.key+o.rpc.keyFile != ""
	for _, s := range []struct {
		name    string
		ok      bool
		without string
	}{
		{"config", len(o.configPaths) > 0, "a file"},
		{"key", hasKey, "encryption"},
		{"key-file", hasKey, "encryption"},
		{"serf-rpc-key", hasRPCKey, "a key for -serf-rpc"},
		{"serf-rpc-key-file", hasRPCKey, "a key for -serf-rpc"},
		{"webhook-key-file", o.on.keyFile != "", "signatures"},
		{"identity", o.identity.file != "", "an identity"},
		{"authority", len(o.identity.authorities) > 0, "an authority"},
		{"require-identity", given("require-identity"), "it"},
		{"seal", given("seal"), "it"},
		{"lock-keys", given("lock-keys"), "it"},
		// In a file, "" is a valid label, but null is a missing value.
		{"label", given("label") || l.blanks["label"] == "", "a label"},
		{"name", o.name != "", "a name other than the host's"},
	} {
		_, isSet := o.lookupEnv(variableOf(s.name))
		// Serf reads no environment variables, so an empty variable is always an error.
		serfWouldStart := o.serf.invokedAsSerf && serfBlanks[s.name] != "" && !isSet
		switch {
		case s.ok:
		case l.blanks[s.name] != "" && serfWouldStart:
			o.warnf("%s: %s; give it a value, or leave it out", l.blanks[s.name], serfBlanks[s.name])
		case l.blanks[s.name] != "":
			return fmt.Errorf("%s: -%s is empty or null; to run without %s, leave it out", l.blanks[s.name], s.name, s.without)
		case isSet || given(s.name):
			return fmt.Errorf("-%s is empty, as a flag, as %s or in -config; to run without %s, leave it out", s.name, variableOf(s.name), s.without)
		}
	}
	return nil
}
