//go:build !windows

package hooks

import "os/exec"

func serfShell(line string) []string { return shell(line) }

func adaptToCmd(*exec.Cmd, Handler) {}
