package hooks

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
)

// serfShell is the shell for which Serf's handlers on Windows are written.
func serfShell(line string) []string { return []string{"cmd", "/C", line} }

var (
	runsInCmd = regexp.MustCompile(`(?i)(\.bat|\.cmd|\\cmd\.exe)$`).MatchString

	syntaxOfCmd       = regexp.MustCompile(`[&|<>^%!()"]`)
	syntaxOfCmdInJSON = regexp.MustCompile(`[&|<>^%!()]`) // these occur only within strings
)

// adaptToCmd prepares a command that cmd.exe will run, which includes every batch file. cmd.exe parses a line after it has
// put the variables in. So the characters of its syntax are escaped in the variables that hold text from the network.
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
