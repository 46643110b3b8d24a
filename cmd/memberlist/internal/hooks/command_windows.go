package hooks

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
)

// serfShell returns the command that runs line in cmd.exe, which Serf's handlers expect on Windows.
func serfShell(line string) []string { return []string{"cmd", "/C", line} }

var (
	runsInCmd = regexp.MustCompile(`(?i)(\.bat|\.cmd|\\cmd\.exe)$`).MatchString

	syntaxOfCmd       = regexp.MustCompile(`[&|<>^%!()"]`)
	syntaxOfCmdInJSON = regexp.MustCompile(`[&|<>^%!()]`) // JSON has these only inside strings
)

// adaptToCmd prevents command injection if cmd.exe will run the command, as it does for every batch
// file. cmd.exe expands variables before it parses a line, so its special characters are escaped in
// the variables that hold text from the network.
func adaptToCmd(cmd *exec.Cmd, h Handler) {
	if path, _ := exec.LookPath(cmd.Path); !runsInCmd(path) {
		return
	}
	if h.ofSerf { // package exec would write a quote as \", which cmd.exe does not understand
		cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `cmd /C "` + h.line + `"`}
	}
	for i, variable := range cmd.Env {
		switch name, _, _ := strings.Cut(variable, "="); name {
		case "SERF_USER_EVENT", "SERF_QUERY_NAME":
			cmd.Env[i] = syntaxOfCmd.ReplaceAllStringFunc(variable, func(c string) string { return fmt.Sprintf(`\x%x`, c) })
		case "MEMBERLIST_EVENT":
			cmd.Env[i] = syntaxOfCmdInJSON.ReplaceAllStringFunc(variable, func(c string) string { return fmt.Sprintf(`\u00%x`, c) })
		}
	}
}
