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

// Locked is the entry in serf.KeyResponse.Messages for a member that takes no key requests from this one.
const Locked = "the member that asks is not among the KeyManagers"

// ErrLocked matches the error of a check of keys that such a member has refused.
var ErrLocked = errors.New(Locked)

// NotSaved begins the entry in serf.KeyResponse.Messages for a member whose KeyringFile lacks its present keys.
const NotSaved = "Failed to write keyring file: "

// Unsaved returns the cause if a member's message is of that kind. An answer of Serf's protocol has no code, only text.
func Unsaved(message string) (cause string, ok bool) { return strings.CutPrefix(message, NotSaved) }

// Truncated stands in the entry in serf.KeyResponse.Messages for a member whose keys do not fit into one answer.
const Truncated = "truncated key list response"

// IsTruncated reports whether a member's message says that its list of keys is incomplete.
func IsTruncated(message string) bool { return strings.Contains(message, Truncated) }

// NotAsked is the entry in serf.KeyResponse.Messages for a member that was absent during a change of keys.
const NotAsked = "was absent and keeps its old keys; give it the new ones before it returns"

// LogAbsent names the members that have failed or left, if there are any, after a change of keys.
// Of many it names those that went last, which are the most likely to return.
func LogAbsent(log *logs.Logger, goneAt map[string]time.Time) {
	if len(goneAt) == 0 {
		return
	}
	names := slices.Sorted(maps.Keys(goneAt))
	slices.SortStableFunc(names, func(a, b string) int { return goneAt[b].Compare(goneAt[a]) })
	slices.Sort(names[:min(len(names), human.MostNames)])
	log.Write(logs.KeysMissed, human.Names(names))
}
