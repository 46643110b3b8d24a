package agent

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/hooks"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/human"
)

// Setting is the value of a flag, without secrets, and where it came from.
type Setting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	Source string `json:"source"` // flag, default, or the name of a variable or file
}

// secretFlags are never shown. The address of a webhook is a secret too.
var secretFlags = []string{"key", "on", "serf-rpc-key"}

// serfKeys has our flag for each key of Serf's configuration file that has another name.
var serfKeys = map[string]string{
	"node_name": "name", "tags": "tag", "role": "tag", "encrypt_key": "key", "keyring_file": "key-file", "log_level": "log",
	"start_join": "join", "retry_join": "join", "broadcast_timeout": "leave-timeout", "event_handlers": "on", "rpc_addr": "serf-rpc",
	"rpc_auth": "serf-rpc-key",
}

// layers sets flags from the strongest source to the weakest.
type layers struct {
	o       *Options
	flags   *flag.FlagSet
	sources map[string][]string // by flag
	blanks  map[string]string   // by flag, a file that names it without a value
}

// Load returns the checked settings: flags over the environment over the files of -config.
func Load(args []string, lookupEnv func(string) (string, bool)) (*Options, error) {
	o := &Options{args: args, lookupEnv: lookupEnv}
	l := layers{o, new(flag.FlagSet), map[string][]string{}, map[string]string{}}
	o.AddFlags(l.flags)
	if _, err := option.Parse(l.flags, args); err != nil {
		return nil, err
	}
	l.flags.Visit(func(f *flag.Flag) { l.sources[f.Name] = []string{"flag"} })
	if err := cmp.Or(l.readEnvironment(), l.readFiles(), l.checkBlanks()); err != nil {
		return nil, err
	}
	if err := o.check(); err != nil {
		// The error begins with a flag, which the user may not have typed.
		name, _ := cutWord(err.Error())
		if from := l.sources[strings.Trim(name, "-:")]; len(from) > 0 && from[0] != "flag" {
			err = fmt.Errorf("%s: %w", from[0], err)
		}
		return nil, err
	}
	l.flags.VisitAll(func(f *flag.Flag) {
		s := Setting{f.Name, f.Value.String(), cmp.Or(strings.Join(slices.Compact(l.sources[f.Name]), ", "), "default")}
		if s.Value != "" && slices.Contains(secretFlags, f.Name) {
			s.Value = "(hidden)"
		}
		if f.Name != "print-config" {
			o.Settings = append(o.Settings, s)
		}
	})
	return o, nil
}

func (o *Options) getenv(name string) string {
	value, _ := o.lookupEnv(name)
	return value
}

// set gives values to a flag, unless a stronger source has done so. Tags are merged key by key.
func (l layers) set(name string, values []string, source string, overridden bool) error {
	for _, value := range values {
		if name == "tag" {
			key, _, _ := strings.Cut(value, "=")
			_, overridden = l.o.tags[key]
		}
		if overridden {
			continue
		}
		if err := option.Set(l.flags, name, value); err != nil {
			return fmt.Errorf("%s: %w", source, err)
		}
		l.sources[name] = append(l.sources[name], source)
	}
	return nil
}

// isSingle reports whether f takes one value. A flag for a list is not a flag.Getter.
func isSingle(f *flag.Flag) bool {
	_, ok := f.Value.(flag.Getter)
	return ok
}

const variablePrefix = "MEMBERLIST_"

func variableOf(flag string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// notASetting matches the NAME=VALUE of the variables for the other verbs and for handlers, and
// of those that Kubernetes sets for each Service whose name begins with memberlist.
var notASetting = regexp.MustCompile(`^MEMBERLIST_((AGENT|TOKEN|EVENT)=|(\w+_)?(SERVICE_(HOST|PORT)|PORT_\d|PORT=\w+://))`)

// CheckVariables refuses a misspelled variable in environ, because MEMBERLIST_KEYFILE would leave the agent without encryption.
// fs has the flags of AddFlags.
func CheckVariables(fs *flag.FlagSet, environ []string) error {
	var known []string
	fs.VisitAll(func(f *flag.Flag) { known = append(known, variableOf(f.Name)) })
	for _, entry := range environ {
		name, _, _ := strings.Cut(entry, "=")
		if strings.HasPrefix(name, variablePrefix) && !slices.Contains(known, name) && !notASetting.MatchString(entry) {
			return fmt.Errorf("unknown variable %s; the nearest is %s", name, human.Nearest(name, known))
		}
	}
	return nil
}

func (l layers) readEnvironment() (err error) {
	l.flags.VisitAll(func(f *flag.Flag) {
		variable := variableOf(f.Name)
		values := variableValues(f, l.o.getenv(variable))
		if isSingle(f) && len(values) > 1 {
			err = fmt.Errorf("%s takes one line", variable)
		}
		if f.Name == "config" && len(values) > 0 { // the files of the flag are added, and win
			l.o.configPaths, l.sources[f.Name] = append(values, l.o.configPaths...), append(l.sources[f.Name], variable)
			return
		}
		err = cmp.Or(err, l.set(f.Name, values, variable, l.sources[f.Name] != nil))
	})
	return err
}

// readFiles reads -config. The last file wins, but the lists of all files add up.
func (l layers) readFiles() error {
	stronger := maps.Clone(l.sources)
	files, err := configFiles(l.o.configPaths)
	if err != nil {
		return fmt.Errorf("-config: %w", err)
	}
	for _, path := range slices.Backward(files) {
		object, err := readObject(path)
		if err != nil {
			return err
		}
		keyOf := map[string]string{} // by flag
		for _, key := range slices.Sorted(maps.Keys(object)) {
			name := cmp.Or(serfKeys[key], strings.ReplaceAll(key, "_", "-"))
			f := l.flags.Lookup(name)
			if name == "config" || name == "print-config" {
				return fmt.Errorf("%s: %s cannot be set in a file", path, name)
			} else if f == nil {
				known := append(slices.Sorted(maps.Keys(serfKeys)), option.Names(l.flags)...)
				return fmt.Errorf("%s: unknown key %q; the nearest is %q", path, key, human.Nearest(key, known))
			}
			single := isSingle(f)
			values := flagValues(key, object[key])
			if single && len(values) > 1 {
				return fmt.Errorf("%s: %s takes one value", path, key)
			}
			if other, ok := keyOf[name]; len(values) == 0 {
				l.blanks[name] = path
			} else if keyOf[name] = key; ok && single && !slices.Equal(values, flagValues(other, object[other])) {
				return fmt.Errorf("%s: %s and %s are the same setting, and differ", path, other, key)
			}
			if err := l.set(name, values, path, stronger[name] != nil || single && l.sources[name] != nil); err != nil {
				return err
			}
		}
	}
	return nil
}

// flagValues returns the JSON value of a key as it would be typed on the command line.
func flagValues(key string, value any) (values []string) {
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			values = append(values, flagValues(key, item)...)
		}
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			values = append(values, name+"="+strings.Join(flagValues("", v[name]), ","))
		}
	case json.Number:
		return []string{v.String()}
	case bool:
		return []string{strconv.FormatBool(v)}
	case string:
		if key != "meta" && key != "" { // a template may have copied the end of a line
			v = strings.Trim(v, "\r\n\ufeff")
		}
		switch key {
		case "role":
			v = "role=" + v
		case "event_handlers":
			v = hooks.OfSerf(v)
		}
		return []string{v}
	}
	return values
}
