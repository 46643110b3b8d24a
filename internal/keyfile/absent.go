package keyfile

import (
	"slices"

	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/logs"
)

// Locked is the entry in serf.KeyResponse.Messages for a member that takes no key requests from this one.
const Locked = "the member that asks is not among the KeyManagers"

// NotAsked is the entry in serf.KeyResponse.Messages for a member that was absent during a change of keys.
const NotAsked = "was absent and keeps its old keys; give it the new ones before it returns"

// LogAbsent names the members that have failed or left, if there are any, after a change of keys.
func LogAbsent(log *logs.Logger, names []string) {
	if len(names) > 0 {
		log.Write(logs.KeysMissed, human.Names(slices.Compact(slices.Sorted(slices.Values(names)))))
	}
}
