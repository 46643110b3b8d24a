package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"maps"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/display"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/status"
)

// debugParts maps files of the debug archive to the HTTP paths that supply them. Events and the log
// are left out, because payloads and the output of handlers may hold secrets.
var debugParts = map[string]string{
	"info.json": "/v1/info", "agent.json": "/v1/agent/info", "settings.json": "/v1/settings", "members.json": "/v1/members",
	"probes.json": "/v1/probes", "map.json": "/v1/map?cells=yes", "history.json": "/v1/history", "metrics.txt": "/metrics",
}

// maxExplained limits the members whose explanation goes into the archive. Those whose state has
// changed most recently are chosen.
const maxExplained = 256

var debugSubcommand = subcommand{
	name: "debug", summary: "write what the agent knows into an archive for a bug report", timeout: defaultTimeout,
	help: `Writes settings, members, explanations, the probe log, the map, metrics and Go
profiles into an archive. It has the names, addresses and tags of all members,
but no keys, tokens, handlers, webhook addresses or payloads.`,
	define: func(fs *flag.FlagSet) action {
		var profileFor time.Duration
		option.Time(fs, &profileFor, "for", 10*time.Second, 0, time.Minute, "profile the CPU for this `time`")
		path := fs.String("o", "memberlist-debug.tar.gz", "the `file` to write")
		return func(c *client, _ []string) error {
			if err := option.RefuseSecret("-o", *path); err != nil {
				return usagef("%v", err)
			}
			files, missing, err := c.gather(profileFor)
			if err != nil {
				return err
			}
			archive := tarball(files)
			names := slices.Sorted(maps.Keys(files))
			if err := os.WriteFile(*path, archive, 0o600); err != nil {
				return err
			}
			if !c.printedJSON(map[string]any{"path": *path, "bytes": len(archive), "files": names, "missing": missing}) {
				c.say("wrote %s, %s: %s", *path, display.Size(float64(len(archive))), strings.Join(names, " "))
				c.say("left out: keys, tokens, handlers, webhook addresses, payloads")
				for _, why := range missing {
					c.say("missing: %s", why)
				}
			}
			return nil
		}
	},
}

// gather collects the files of the archive. It skips unreadable parts, because the archive is
// needed most when the agent is partly stuck.
func (c *client) gather(profileFor time.Duration) (files map[string][]byte, missing []string, err error) {
	if err := c.connect(); err != nil {
		return nil, nil, err
	}
	files = map[string][]byte{}
	failed := func(part string, cause error) bool {
		if cause != nil {
			missing = append(missing, part+": "+cause.Error())
			err = cause
		}
		return cause != nil
	}
	for _, name := range slices.Sorted(maps.Keys(debugParts)) {
		if data, err := c.read("GET "+debugParts[name], nil); !failed(name, err) {
			files[name] = data
		}
	}
	var members []status.Member
	json.Unmarshal(files["members.json"], &members) // after an error no member is explained
	slices.SortStableFunc(members, memberOrders["since"])
	for _, m := range members[:min(len(members), maxExplained)] {
		data, err := c.read("GET /v1/explain?member="+url.QueryEscape(m.Name), nil)
		if failed("explanations", err) {
			break
		}
		files["explanations.json"] = append(files["explanations.json"], data...)
	}
	c.timeout += profileFor
	profiles, errProfiles := call[map[string][]byte](c, "POST /v1/agent/profile?for="+profileFor.String(), nil)
	failed("profiles", errProfiles)
	for name, data := range profiles {
		files[url.PathEscape(name)+".pprof"] = data
	}
	if len(files) == 0 {
		return nil, nil, err
	}
	return files, missing, nil
}

// tarball packs files into a .tar.gz archive. It ignores errors, because it writes to memory.
func tarball(files map[string][]byte) []byte {
	var b bytes.Buffer
	zipped := gzip.NewWriter(&b)
	archive := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		archive.WriteHeader(&tar.Header{Name: "memberlist-debug/" + name, Mode: 0o600, Size: int64(len(files[name])), ModTime: time.Now().Truncate(time.Second)})
		archive.Write(files[name])
	}
	archive.Close()
	zipped.Close()
	return b.Bytes()
}
