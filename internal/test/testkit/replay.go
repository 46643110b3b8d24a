package testkit

import (
	"fmt"
	"os"
	"runtime"
	"strings"
)

// The command internal/tools/replay explains these variables of the environment.
const (
	scheduleVariable = "REPLAY"
	activeVariable   = "REPLAY_ACTIVE"
	overlayVariable  = "REPLAY_OVERLAY"
)

// schedule is the user's choice among the runs of one seed.
var schedule = os.Getenv(scheduleVariable)

// Replays reports whether the bubbles of this test repeat exactly.
func Replays() bool { return os.Getenv(activeVariable) != "" }

// ReplayOverlay returns the file with the overlay of Go's library, or "". A test that builds tests needs it.
func ReplayOverlay() string { return os.Getenv(overlayVariable) }

// SeedSchedule lets the schedule of the next bubble depend on seed, and not on the bubbles before it.
func SeedSchedule(seed uint64) {
	if Replays() {
		os.Setenv(scheduleVariable, fmt.Sprint(seed, " ", schedule))
	}
}

// ReplayCommand returns the command that repeats a run with these arguments of go test, in the top folder.
func ReplayCommand(args ...string) string {
	words := []string{"go run ./internal/tools/replay"}
	if schedule != "" {
		words = []string{scheduleVariable + "=" + shellWord(schedule), words[0]}
	}
	for _, arg := range args {
		words = append(words, shellWord(arg))
	}
	command := strings.Join(words, " ")
	if !Replays() {
		return command + " # this run was not replayed, so try REPLAY=1, 2 and so on before it"
	}
	return fmt.Sprintf("%s # with %s on %s", command, runtime.Version(), runtime.GOARCH)
}

func shellWord(text string) string {
	if !strings.ContainsAny(text, " \t\n'\"$\\`;&|<>()*?#") {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
