package netns

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// dayKeys is the output of the subcommand keys.
type dayKeys struct {
	Keys     []struct{ ID string } // the primary key first
	Problems map[string]string     // by member
}

// rotateKey takes the three steps of docs/operations.md. Then each key file must have the new key only.
func (d *day) rotateKey(step func(action, key string) dayKeys) {
	key := d.newKey()
	all := step("install", key)
	if len(all.Keys) != 2 {
		d.t.Fatalf("not two keys after the install: %+v", all)
	}
	step("use", all.Keys[1].ID)
	step("remove", all.Keys[0].ID)
	for _, s := range d.servers {
		if text, err := os.ReadFile(s.path("keys")); err != nil || strings.TrimSpace(string(text)) != key {
			d.t.Fatalf("the key file of %s has %q, and not only the new key %q: %v", s.name(), text, key, err)
		}
	}
}

// changeKey takes a step, which must succeed.
func (d *day) changeKey(action, key string) dayKeys {
	all, err := d.keys(action, key)
	if err != nil {
		d.t.Fatalf("keys %s: %v: %v", action, err, all.Problems)
	}
	return all
}

// changeKeyAndRestart restarts agents after a step, so that they must go on with their key files.
func (d *day) changeKeyAndRestart(action, key string) dayKeys {
	all := d.changeKey(action, key)
	d.restartAndWait(d.drawRestart(d.some()))
	return all
}

// changeKeyOnFullDisk takes a step while a member cannot save it. The command must name that
// member. The member may restart with its old file. Then the operator does as the command says:
// makes room, and runs it again.
func (d *day) changeKeyOnFullDisk(action, key string) dayKeys {
	s := d.one()
	d.withFullDisk(s, func() {
		all, err := d.keys(action, key)
		if err == nil || !strings.Contains(all.Problems[s.name()], syscall.ENOSPC.Error()) {
			d.t.Fatalf("keys %s does not say that the disk of %s is full: %v: %v", action, s.name(), err, all.Problems)
		}
		if d.oneIn(2) && slices.Contains(d.free, s) {
			d.restartAndWait(dayRestart{servers: []*dayServer{s}})
		}
	})
	return d.changeKey(action, key)
}

// restartAndWait also waits for late reports, because keys refuses a step while a member has failed.
func (d *day) restartAndWait(r dayRestart) {
	d.restart(r, func() {})
	d.ended = time.Now()
	if r.kill {
		d.sleep(d.limits.update)
	}
	d.awaitWhole()
}

// keys runs the subcommand on some server. key is a key or its id.
func (d *day) keys(action, key string) (all dayKeys, err error) {
	s := d.one()
	d.say("keys %s on %s", action, s.name())
	cmd := s.command(os.Getenv(agentVar), "keys", action, "-", "-json", "-agent", s.path("socket"))
	cmd.Stdin = strings.NewReader(key)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = errors.New(string(bytes.TrimSpace(exit.Stderr)))
	}
	d.record.note("keys", string(bytes.TrimSpace(out)))
	if err != nil && len(out) == 0 {
		return all, err
	}
	return all, errors.Join(err, json.Unmarshal(out, &all))
}

// withFullDisk calls f while the agent's directory has no room.
func (d *day) withFullDisk(s *dayServer, f func()) {
	d.say("the disk of %s is full", s.name())
	d.record.count("full disk")
	if err := os.WriteFile(s.path("ballast"), make([]byte, dayDisk), 0o600); !errors.Is(err, syscall.ENOSPC) {
		d.t.Fatalf("the disk of %s does not fill: %v", s.name(), err)
	}
	f()
	d.say("the disk of %s has room", s.name())
	d.check(os.Remove(s.path("ballast")))
}
