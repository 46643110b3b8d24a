package keyfile

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/logs"
)

// Locked is the entry in serf.KeyResponse.Messages for a member that refuses key requests from this
// node.
const Locked = "the member that asks is not among the KeyManagers"

// ErrLocked matches the error of a key check that a member has refused with Locked.
var ErrLocked = errors.New(Locked)

// NotSaved is the prefix of the entry in serf.KeyResponse.Messages for a member that could not
// write its current keys to its KeyringFile.
const NotSaved = "Failed to write keyring file: "

// Unsaved reports whether a member's message begins with NotSaved, and returns the rest. It has to
// match text, because Serf's protocol has no error codes.
func Unsaved(message string) (cause string, ok bool) { return strings.CutPrefix(message, NotSaved) }

// Truncated is part of the entry in serf.KeyResponse.Messages for a member whose keys do not fit
// into one answer.
const Truncated = "truncated key list response"

// IsTruncated reports whether a member's message says that its list of keys is incomplete.
func IsTruncated(message string) bool { return strings.Contains(message, Truncated) }

// NotAsked is the entry in serf.KeyResponse.Messages for a member that was absent during a change
// of keys.
const NotAsked = "was absent and keeps its old keys; give it the new ones before it returns"

// LogAbsent logs the members that missed a change of keys because they had failed or left. If there
// are many, it names the most recent ones, which are the most likely to return.
func LogAbsent(log *logs.Logger, goneAt map[string]time.Time) {
	if len(goneAt) == 0 {
		return
	}
	names := slices.Sorted(maps.Keys(goneAt))
	slices.SortStableFunc(names, func(a, b string) int { return goneAt[b].Compare(goneAt[a]) })
	slices.Sort(names[:min(len(names), human.MostNames)])
	log.Write(logs.KeysMissed, human.Names(names))
}
