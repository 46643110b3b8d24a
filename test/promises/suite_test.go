package promises

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	onlyPackages = flag.String("released.pkgs", "", "the folders whose released tests run, such as '. ring'; all by default")
	onlyTests    = flag.String("released.run", "", "a regular expression for the names of released tests; it selects long tests too")
)

// The newest release's own tests pass on today's code.
func TestReleasedTests(t *testing.T) {
	all := releases(t)
	release := all[len(all)-1]
	notes := newUpgradeNotes(readFile(t, release.dir, upgradePage), readFile(t, today.dir, upgradePage))
	exceptions, err := parseExceptions(readFile(t, ".", "exceptions.txt"), notes)
	must(t, err)
	s := suite{release: release, code: today, exceptions: exceptions, only: *onlyTests, limit: 10 * time.Minute, notices: os.Stdout}
	known := s.folders(t)
	chosen := strings.Fields(*onlyPackages)
	if len(chosen) == 0 {
		chosen = known
	}
	for _, folder := range chosen {
		if !slices.Contains(known, folder) {
			t.Fatalf("%s is none of the folders with released tests: %v", folder, known)
		}
		t.Run(folder, func(t *testing.T) {
			if err := s.run(t, folder); err != nil {
				t.Errorf("%v\n\nThe tests are those of %s. Fix the code, or see test/promises/exceptions.txt. To repeat:\n\tmake -C test released PKGS=%s", err, release.name, folder)
			}
		})
	}
	must(t, s.checkExceptions(t, chosen))
}

// suite is the tests of one tree on the code of another.
type suite struct {
	release, code *tree
	exceptions    []exception
	only          string        // selects tests by name
	limit         time.Duration // for a run of one package
	notices       io.Writer     // gets the names of the files that a rename has replaced
}

// isTestCode includes the helper packages, because a changed helper can weaken a test.
func isTestCode(file string) bool {
	isHelper := strings.HasPrefix(file, "internal/test/") && strings.HasSuffix(file, ".go")
	return isHelper || strings.HasSuffix(file, "_test.go")
}

// testCode returns the tests and helpers of the released modules.
func (tr *tree) testCode(t *testing.T) (files []string) {
	must(t, fs.WalkDir(os.DirFS(tr.dir), ".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && isUnreleased(file) {
			return fs.SkipDir
		}
		if isTestCode(file) {
			files = append(files, file)
		}
		return nil
	}))
	return files
}

var (
	mainClause = regexp.MustCompile(`(?m)^package main(_test)?$`)
	goCommand  = regexp.MustCompile(`exec\.Command.*"go"`)
)

// folders returns the release's public packages that have tests, and nodetest.
func (s suite) folders(t *testing.T) (folders []string) {
	for _, file := range s.release.testCode(t) {
		folder := path.Dir(file)
		isInternal := slices.Contains(strings.Split(folder, "/"), "internal")
		importable := !isInternal && !mainClause.MatchString(readFile(t, s.release.dir, file))
		if importable || folder == "internal/test/nodetest" {
			folders = append(folders, folder)
		}
	}
	if len(folders) == 0 {
		t.Fatalf("found no test in %s", s.release.name)
	}
	slices.Sort(folders)
	return slices.Compact(folders)
}

// overlay hides all of today's test code, and puts the release's in its place.
func (s suite) overlay(t *testing.T) string {
	replace := map[string]string{}
	for _, file := range s.code.testCode(t) {
		replace[filepath.Join(s.code.dir, file)] = ""
	}
	for _, file := range s.release.testCode(t) {
		replace[filepath.Join(s.code.dir, file)] = filepath.Join(s.release.dir, file)
	}
	// The release's NeedsCheckout looks for a folder that has moved, and would skip its tests.
	delete(replace, filepath.Join(s.code.dir, "internal/test/testkit/checkout.go"))
	for _, e := range s.exceptions {
		switch e.verb {
		case "omit":
			replace[filepath.Join(s.code.dir, e.path)] = ""
		case "today":
			delete(replace, filepath.Join(s.code.dir, e.path))
		}
	}
	return writeOverlay(t, replace)
}

// build runs in the folder itself, which selects the right module.
func (s suite) build(t *testing.T, folder string) (binary string, err error) {
	binary = filepath.Join(t.TempDir(), "released.test.exe")
	_, err = output(command(t.Context(), filepath.Join(s.code.dir, folder), "go", "test", "-c", "-vet=off", "-ldflags=-s -w", "-overlay", s.overlay(t), "-o", binary))
	return binary, err
}

// workDir is the release's folder, because an overlay does not apply to the testdata that a running test reads.
// Tests that call the go command would build the release's code there, so they run in today's folder.
func (s suite) workDir(t *testing.T, folder string) string {
	for _, file := range s.release.testCode(t) {
		if path.Dir(file) == folder && goCommand.MatchString(readFile(t, s.release.dir, file)) {
			return filepath.Join(s.code.dir, folder)
		}
	}
	return filepath.Join(s.release.dir, folder)
}

// run requires that the tests of a package fail if they have an exception, and pass otherwise.
func (s suite) run(t *testing.T, folder string) error {
	binary, taken, err := s.buildAfterRenames(t, folder)
	for _, file := range taken {
		fmt.Fprintf(s.notices, "released tests of %s: after a private rename, %s is as in today's tree\n", folder, file)
	}
	if err != nil {
		return fmt.Errorf("the tests do not compile: %w", err)
	}
	b := testBinary{path: binary, dir: s.workDir(t, folder), limit: s.limit}
	var problems []error
	var excepted []string
	for _, e := range s.exceptions {
		if e.verb != "test" || e.path != folder {
			continue
		}
		excepted = append(excepted, e.test)
		if !b.fails(t, e.test) {
			problems = append(problems, fmt.Errorf("%v is stale: no such test fails", e))
		}
	}
	return errors.Join(append(problems, b.runAll(t, s.only, excepted))...)
}

// checkExceptions finds entries that name nothing, and entries for files that the chosen folders do not need.
func (s suite) checkExceptions(t *testing.T, chosen []string) error {
	known := s.folders(t)
	paths := map[string][]string{"test": known, "omit": s.release.testCode(t), "today": s.code.testCode(t)}
	var problems []error
	for i, e := range s.exceptions {
		users := known
		if strings.HasSuffix(e.path, "_test.go") {
			users = []string{path.Dir(e.path)}
		}
		if !slices.Contains(paths[e.verb], e.path) || !containsAll(known, users) {
			problems = append(problems, fmt.Errorf("%v is stale: it names no part of the released tests", e))
			continue
		}
		if e.verb == "test" || !containsAll(chosen, users) {
			continue
		}
		without := s
		without.exceptions = slices.Delete(slices.Clone(s.exceptions), i, i+1)
		if without.compiles(t, users) {
			problems = append(problems, fmt.Errorf("%v is stale: the tests compile without it", e))
		}
	}
	return errors.Join(problems...)
}

func (s suite) compiles(t *testing.T, folders []string) bool {
	for _, folder := range folders {
		if _, _, err := s.buildAfterRenames(t, folder); err != nil {
			return false
		}
	}
	return true
}

func containsAll(set, items []string) bool {
	return !slices.ContainsFunc(items, func(item string) bool { return !slices.Contains(set, item) })
}
