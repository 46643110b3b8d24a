package agent

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/hooks"
	"github.com/swimguard/memberlist/internal/usertext"
)

const maxConfigFiles = 256

// configFiles returns the files that the values of -config name, the lowest priority first. A file
// that is named twice is listed only at its last position, so that its handlers do not run twice.
func configFiles(values []string) (files []string, err error) {
	for _, value := range values {
		paths := splitPaths(value)
		if len(paths) == 0 {
			return nil, errors.New("the path is empty; to run without a file, leave it out")
		}
		for _, path := range paths {
			found, err := filesAt(path)
			if err != nil {
				return nil, err
			}
			for _, file := range found {
				files = slices.DeleteFunc(files, func(f string) bool { return filepath.Clean(f) == filepath.Clean(file) })
				files = append(files, file)
				if len(files) > maxConfigFiles {
					return nil, fmt.Errorf("%s: more than %d files", path, maxConfigFiles)
				}
			}
		}
	}
	return files, nil
}

// splitPaths splits a list of paths, which may have the form of $PATH. It leaves value whole if
// that path exists, or if the first item does not.
func splitPaths(value string) (paths []string) {
	exists := func(path string) bool { _, err := os.Lstat(path); return err == nil }
	for _, item := range usertext.List(value) {
		if exists(item) {
			paths = append(paths, item)
		} else {
			paths = append(paths, filepath.SplitList(item)...)
		}
	}
	if exists(value) {
		return []string{value}
	}
	if len(paths) > 0 && !exists(paths[0]) { // probably one mistyped path
		return []string{value}
	}
	return paths
}

// filesAt returns a directory's sorted *.json files, at least one, or path itself if it is not a
// directory.
func filesAt(path string) (files []string, err error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return []string{path}, nil
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		name := strings.ToLower(e.Name())
		file := filepath.Join(path, e.Name())
		switch {
		// Skip the lock and metadata files of Emacs, Office and macOS.
		case strings.HasPrefix(name, ".#"), strings.HasPrefix(name, "~$"), strings.HasPrefix(name, "._"):
		case strings.HasSuffix(name, ".json"):
			files = append(files, file)
		case strings.HasSuffix(name, ".json.txt"): // Notepad adds .txt, and Explorer hides it
			return nil, fmt.Errorf("%s would not be read; end its name with .json, or move it away", file)
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("the directory %s %w", path, errNoFiles)
	}
	return files, nil
}

// checkConfigDirs refuses a *.json file in a directory of -config if another flag uses that file,
// for example for keys or tags. If the file does not exist yet, it only warns. Skipping the file
// would be unsafe: a wrong path could then hide the settings that contain the key.
func (o *Options) checkConfigDirs() error {
	roles := map[string][]string{
		"key-file": {o.keyFile}, "identity": {o.identity.file}, "token-file": {o.tokenFile}, "serf-rpc-key-file": {o.rpc.keyFile},
		"webhook-key-file": {o.on.keyFile}, "tags-file": {o.serf.tagsFile}, "snapshot": {o.serf.conf.SnapshotPath},
		"join": seedFilesOf(o.join), "start-join": seedFilesOf(o.serf.startJoin),
	}
	for _, text := range o.on.texts {
		roles["on"] = append(roles["on"], hooks.TemplateFile(text))
	}
	const clash = "%s belongs to -%s, but -config reads every *.json in that directory as settings; give it another directory or ending"
	for _, flag := range slices.Sorted(maps.Keys(roles)) {
		for _, path := range roles[flag] {
			switch {
			case !strings.EqualFold(filepath.Ext(path), ".json") || !o.isConfigDir(filepath.Dir(path)):
			case isMissing(path):
				o.warnf(clash, path, flag)
			default:
				return fmt.Errorf(clash, path, flag)
			}
		}
	}
	return nil
}

func (o *Options) isConfigDir(dir string) bool {
	return slices.ContainsFunc(slices.Concat(o.configPaths, o.serf.skipped), func(value string) bool {
		return slices.ContainsFunc(splitPaths(value), func(path string) bool { return isSameFile(path, dir) })
	})
}

var errNoFiles = errors.New("has no file *.json")

func hasNoConfigFiles(dir string) bool {
	_, err := filesAt(dir)
	return errors.Is(err, errNoFiles)
}

// unreadIn returns the names of the entries of dir, except hidden ones.
func unreadIn(dir string) (names []string) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			names = append(names, e.Name())
		}
	}
	return names
}

// warnOfUnreadFiles warns of each file *.conf in a directory of -config, unless a flag names it. It
// may hold the key that the user means to encrypt with.
func (o *Options) warnOfUnreadFiles() {
	named := slices.Concat(o.configFiles, o.secretFiles())
	for _, dir := range o.configPaths {
		for _, name := range unreadIn(dir) {
			path := filepath.Join(dir, name)
			isNamed := func(other string) bool { return isSameFile(path, other) }
			if filepath.Ext(name) == ".conf" && !slices.ContainsFunc(named, isNamed) {
				o.warnf("%s is not read, because its name does not end with .json", path)
			}
		}
	}
}

// readObject returns the JSON object in a file, with the types of usertext.JSON.
func readObject(path string) (map[string]any, error) {
	text, err := usertext.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("-config: %w", err)
	}
	value, err := usertext.JSON(text)
	if err != nil {
		return nil, fmt.Errorf("%s, %w", path, err)
	}
	object, ok := value.(map[string]any)
	if !ok {
		return nil, fmt.Errorf(`%s must hold one JSON object, such as {"name": "a1"}`, path)
	}
	return object, nil
}
