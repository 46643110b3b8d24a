package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/swimguard/memberlist/test/internal/program"
)

const scenario = "github.com/swimguard/memberlist/test/compare/scenario"

// patience ends a run that hangs. The longest one needs a few seconds.
const patience = 2 * time.Minute

// version is the scenario of this checkout, built on one version of the library.
type version struct {
	name   string
	commit string // empty for this checkout
	binary string
}

func buildVersions(oldRev, newRev string) (before, after *version, err error) {
	if oldRev == "" {
		oldRev, err = lastRelease()
		if err != nil {
			return nil, nil, err
		}
	}
	before, oldErr := findVersion(oldRev)
	after, newErr := findVersion(newRev)
	if err := errors.Join(oldErr, newErr); err != nil {
		return nil, nil, err
	}
	if err := before.build(); err != nil {
		return nil, nil, err
	}
	if after.commit == before.commit {
		return before, before, nil
	}
	return before, after, after.build()
}

func lastRelease() (string, error) {
	commit, err := os.ReadFile("promises/release.txt")
	return strings.TrimSpace(string(commit)), err
}

func findVersion(rev string) (*version, error) {
	if rev == "" {
		return &version{name: "this checkout"}, nil
	}
	git := exec.Command("git", "rev-parse", "--quiet", "--verify", "--end-of-options", rev+"^{commit}")
	git.Stderr = os.Stderr
	hash, err := git.Output()
	if err != nil {
		return nil, fmt.Errorf("git finds no commit %q (a shallow clone needs git fetch --unshallow)", rev)
	}
	return &version{name: string(hash[:8]), commit: strings.TrimSpace(string(hash))}, nil
}

func (v *version) build() (err error) {
	defer func() {
		if recover() != nil { // package program has printed the reason
			err = fmt.Errorf("the scenario does not build on %s", v.name)
		}
	}()
	fmt.Fprintln(os.Stderr, "Compiling", v.name)
	var flags []string
	if v.commit != "" {
		// The commit may require other modules than this checkout does.
		flags = []string{program.Release(v.commit), "-mod=mod"}
	}
	v.binary = program.BuildTest(scenario, flags...)
	return nil
}

func (v *version) runner(ctx context.Context, c *testCase) runner {
	return func(seed int) (f figures, err error) {
		err = v.ask(ctx, &f, "-operation="+c.operation, "-layer="+c.layer,
			fmt.Sprint("-size=", c.size), fmt.Sprint("-seed=", seed))
		return f, err
	}
}

// ask runs the scenario in a process of its own, and decodes what it prints.
func (v *version) ask(ctx context.Context, result any, args ...string) error {
	cmd := exec.CommandContext(ctx, v.binary, "-test.run=^TestOperation$", "-test.timeout="+patience.String())
	cmd.Args = append(cmd.Args, args...)
	cmd.Env = append(cmd.Environ(), "GOMAXPROCS=1") // virtual time is cheapest on one CPU
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err == nil {
		err = json.NewDecoder(bytes.NewReader(out)).Decode(result)
	}
	if err != nil {
		return fmt.Errorf("the scenario failed on %s with %s: %w\n%.2000s%.2000s",
			v.name, strings.Join(args, " "), err, out, &stderr)
	}
	return nil
}
