//go:build unix

package main

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
)

var top, _ = filepath.Abs("../..")

// shipped returns a file by its path from the top of the repository.
func shipped(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(top, path))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// captures returns the first group of each match, and fails if there is none.
func captures(t *testing.T, pattern, text string) (all []string) {
	t.Helper()
	for _, m := range regexp.MustCompile("(?m)"+pattern).FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	if all == nil {
		t.Fatalf("no %s in:\n%s", pattern, text)
	}
	return all
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestSystemdAcceptsTheUnit(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"memberlist.service": strings.ReplaceAll(shipped(t, "deploy/memberlist.service"), "/usr/local/bin/memberlist", command)})
	out, err := exec.Command("systemd-analyze", "verify", filepath.Join(dir, "memberlist.service")).CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		t.Skip(err)
	} else if err != nil || bytes.Contains(out, []byte("memberlist.service")) { // an unknown key is only a warning
		t.Errorf("%v: %s", err, out)
	}
}

func TestUnitAndPackageStartOnlyWithAKey(t *testing.T) {
	unit, settings, state := shipped(t, "deploy/memberlist.service"), t.TempDir(), t.TempDir()
	start := captures(t, `^ExecStart=/usr/local/bin/memberlist (.*)`, unit)[0]
	if reload := captures(t, `^ExecReload=/usr/local/bin/memberlist (.*)`, unit)[0]; reload != start+" -print-config" {
		t.Errorf("a reload checks %q, but the agent runs as %q", reload, start)
	}
	here := strings.NewReplacer("/etc/memberlist", settings, "/var/lib/memberlist", state)
	writeFiles(t, settings, map[string]string{"00-key.json": here.Replace(shipped(t, "deploy/debian/00-key.json")), "host.json": `{"tags": {"rack": "r1"}}`})
	c, line := &cluster{t: t}, here.Replace(start)+" -print-config"
	c.check(line, exitUsage, filepath.Join(state, "keys"))
	writeFiles(t, state, map[string]string{"keys": testKeys[0]})
	c.check(line, exitOK, "rack=r1", filepath.Join(state, "snapshot"), filepath.Join(state, "tags.json"))
}

// systemd's watchdog sends SIGABRT. Go ends in the same way as after a panic.
func TestUnitRestartsAnAbortedAgentButNotAWrongOne(t *testing.T) {
	unit := shipped(t, "deploy/memberlist.service")
	if final := captures(t, `^RestartPreventExitStatus=(.*)`, unit); !slices.Equal(final, []string{"2"}) || !strings.Contains(unit, "\nRestart=on-failure\n") {
		t.Fatalf("the unit must restart after all failures but the status 2; it excepts %q", final)
	}
	for _, variable := range captures(t, `^Environment=(.*)`, unit) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	var core syscall.Rlimit
	if err := errors.Join(syscall.Getrlimit(syscall.RLIMIT_CORE, &core), syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{Max: core.Max})); err != nil {
		t.Fatal(err)
	}
	defer syscall.Setrlimit(syscall.RLIMIT_CORE, &core)

	if status, _ := launch(t, "wrong", "-no-such-flag").exit(); status != exitUsage {
		t.Errorf("a wrong command line ends with status %d", status)
	}
	a := launchMember(t, "aborted", "-socket=off")
	a.signal(syscall.SIGABRT)
	a.exit()
	if end := a.cmd.ProcessState.Sys().(syscall.WaitStatus); !end.Signaled() {
		t.Errorf("the agent ended with status %d, and not by the signal", end.ExitStatus())
	}
}

func TestUnitRestartsAnAgentWhoseHostIsNotReady(t *testing.T) {
	if !strings.Contains(shipped(t, "deploy/memberlist.service"), "\nStartLimitIntervalSec=0\n") {
		t.Error("the unit may give up")
	}
	withoutDNS(t)
	t.Chdir(t.TempDir())
	for want, lines := range map[int][]string{
		exitFailed: {
			"-iface late0", "-bind late.invalid", "-advertise late.invalid", "-config late/a.json", "-config .", "-key-file late/keys",
			"-snapshot late/snapshot", "-identity late/id", "-identity id -certificate 00", "-on late/page.sh", "-socket-group late-group",
			"-webhook-key-file late/key", "-http 127.0.0.1:0 -token-file late/token",
		},
		exitUsage: {"-bind 127.0.0.256", "-advertise 127.0.0.1:x", "-key x", "-on a|b", "-iface late0 -print-config"},
	} {
		for _, line := range lines {
			if status, _, text := runCaptured(strings.Fields("agent -socket off -bind 127.0.0.1:0 " + line)...); status != want {
				t.Errorf("%s: status %d, want %d: %s", line, status, want, text)
			}
		}
	}
}

func TestPackagesAndImageHaveTheirFiles(t *testing.T) {
	release, image, generated := shipped(t, ".goreleaser.yaml"), shipped(t, "Dockerfile"), t.TempDir()
	prepare := exec.Command("sh", "deploy/prepare.sh", generated, command)
	prepare.Dir = top
	if out, err := prepare.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	copied := strings.Fields(strings.Join(captures(t, `^COPY ([^-].*) \S+$`, image), " "))
	for _, path := range slices.Concat(copied, captures(t, `\b(?:src|main|postinstall|preremove|postremove): ([^,\n]+)`, release)) {
		pattern := filepath.Join(top, path)
		if name, ok := strings.CutPrefix(path, "bin/package/"); ok {
			pattern = filepath.Join(generated, name)
		}
		if found, _ := filepath.Glob(pattern); found == nil {
			t.Errorf("%s does not exist", path)
		}
	}
	if unit, _ := os.ReadFile(filepath.Join(generated, "memberlist.service")); !bytes.Contains(unit, []byte("\nExecStart=/usr/bin/memberlist ")) {
		t.Errorf("the package's unit does not run the package's command:\n%s", unit)
	}
	// The linker does not say if the variable of -X is missing.
	for _, text := range []string{release, image} {
		folder, variable, _ := strings.Cut(captures(t, `-X github.com/swimguard/memberlist/(\S+)=`, text)[0], ".")
		captures(t, `^(var `+variable+` string)$`, shipped(t, folder+"/version.go"))
	}
	if module, builder := captures(t, `^go (\d+\.\d+)`, shipped(t, "view/go.mod"))[0], captures(t, `^FROM golang:(\S+)`, image)[0]; module != builder {
		t.Errorf("the image is built with Go %s, and the workflows use %s", builder, module)
	}
}

func TestAgentAcceptsTheArgumentsOfTheManifest(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"keys": testKeys[0]})
	pod := strings.NewReplacer("$(POD_IP)", "fd00::1", "$(NODE)", "node-1", "$(ZONE)", "", "/etc/memberlist", dir)
	args := strings.Join(captures(t, ` -( -.*)`, shipped(t, "deploy/kubernetes.yaml")), "")
	(&cluster{t: t}).check("agent -print-config"+pod.Replace(args), exitOK, "node=node-1", "fd00::1")
}

func TestAgentAcceptsTheArgumentsOfTheDockerPage(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, ".", map[string]string{"keys": testKeys[0]})
	page := strings.ReplaceAll(shipped(t, "docs/docker.md"), "\\\n", "")
	for _, line := range captures(t, `^    (docker run .* agent -.*)`, page) {
		docker, args, _ := strings.Cut(line, " agent ")
		t.Run("", func(t *testing.T) {
			if strings.Contains(docker, "-e MEMBERLIST_KEY ") {
				t.Setenv("MEMBERLIST_KEY", testKeys[0])
			}
			(&cluster{t: t}).check("agent -print-config "+args+" -bind 192.0.2.1", exitOK, "join")
		})
	}
}

func TestAgentAcceptsTheArgumentsOfTheComposeFile(t *testing.T) {
	args := captures(t, `command: agent( [^#\n]*)`, shipped(t, "deploy/compose.yml"))[0]
	t.Setenv(captures(t, `^ +(MEMBERLIST_\w+):`, shipped(t, "deploy/compose.yml"))[0], testKeys[0])
	(&cluster{t: t}).check("agent -print-config -bind 192.0.2.1"+args, exitOK, "join")
}

func TestDockerAcceptsTheNamesOfTheDockerPage(t *testing.T) {
	valid := regexp.MustCompile(`^[a-zA-Z0-9][\w.-]+$`)
	for _, name := range captures(t, `--name (\S+)`, shipped(t, "docs/docker.md")) {
		if !valid.MatchString(name) {
			t.Errorf("Docker refuses the container name %q", name)
		}
	}
}

func TestRemediesNameCausesThatNoSignShows(t *testing.T) {
	for _, cause := range []string{"no other host has this node's advertised address", "check that `NoBroadcasts` is false"} {
		if !strings.Contains(shipped(t, "docs/troubleshooting.md"), cause) {
			t.Errorf("troubleshooting.md lacks %q", cause)
		}
	}
}
