package agent

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/keyfile"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/swim"
)

// rotateByFile is the advice for a cluster in which some member refuses remote changes of its keys.
const rotateByFile = `rotate by file: edit the key file of each member, and run "reload" there. A member with -lock-keys or KeyManagers refuses key requests`

// nextKeyStep returns advice on the next step of a key rotation. readiness has only this agent's
// keys; all also has those of other members.
func (a *Agent) nextKeyStep(readiness *memberlist.Readiness, all *Keys) (lines []string) {
	var unsaved, locked []string
	for _, name := range slices.Sorted(maps.Keys(all.Problems)) {
		if _, ok := keyfile.Unsaved(all.Problems[name]); ok {
			unsaved = append(unsaved, name)
		}
		if all.Problems[name] == keyfile.Locked {
			locked = append(locked, name)
		}
	}
	byFile := !a.o.takesKeyRequests() || len(locked) > 0
	switch wanted, known := a.wantedKey(readiness); {
	case len(unsaved) > 0:
		return []string{fmt.Sprintf("change no key yet: a restart would bring old keys back on %s. Make the key file writable there, or write the present keys into it.", human.Names(unsaved))}
	case len(readiness.Silent) > 0:
		return []string{fmt.Sprintf("change no key yet: no answer from %s. Such a member may be down, frozen or cut off, or encrypt with a key that this agent lacks.", human.Names(readiness.Silent))}
	case all.Members == 1 && (len(readiness.Lost) > 0 || a.awaitsJoin()):
		return []string{`change no key yet: this agent has no other member. If others run, compare with "keys" there, and give this agent their keys.`}
	case len(readiness.Keys) == 1 && len(all.Keys) > 1:
		return []string{fmt.Sprintf("other members have %s, and this agent does not. Install it here if it is new, or remove it there if it is old.", all.Keys[1].ID)}
	case len(readiness.Keys) == 1:
		lines = []string{"no rotation is under way. To begin one, install a new key on all members."}
	case known:
		lines = []string{stepTowards(wanted, readiness, byFile)}
	default:
		for _, k := range []memberlist.KeyReadiness{readiness.Keys[0], readiness.Keys[len(readiness.Keys)-1]} {
			lines = append(lines, fmt.Sprintf("if %v is the new key, %s", k.ID, stepTowards(k, readiness, byFile)))
		}
	}
	if len(locked) > 0 {
		lines = append(lines, fmt.Sprintf("because of %s, %s.", human.Names(locked), rotateByFile))
	}
	if len(readiness.Lost) > 0 {
		lines = slices.Insert(lines, 0, fmt.Sprintf("first start or forget what has failed, because it would return with its old keys: %s.", human.Names(readiness.Lost)))
	}
	return lines
}

// awaitsJoin reports whether this agent is still waiting for its first join: it has never had
// another member, although it has seeds other than itself or has tried to join.
func (a *Agent) awaitsJoin() bool {
	node := layer.Of(a.list).Joiner
	if node.HasJoined() || a.list.NumMembers() > 1 {
		return false
	}
	hasTried := a.hasSeeds() || node.JoinError() != nil
	mayHaveOthers := !node.IsOnlySeed() || a.reloads.seeds.unreadable.Load() || !node.LastRefusal().IsZero()
	return hasTried && mayHaveOthers
}

// wantedKey returns the key that the rotation is moving to: the one that was last added or made the
// primary key. So the advice also follows a rollback. known is false if neither has happened since
// the agent's start.
func (a *Agent) wantedKey(r *memberlist.Readiness) (wanted memberlist.KeyReadiness, known bool) {
	last := a.started
	for _, u := range a.o.Config.Keyring.Usage() {
		i := slices.IndexFunc(r.Keys, func(k memberlist.KeyReadiness) bool { return k.ID == u.ID })
		if touched := swim.MaxTime(u.Added, u.Chosen); i >= 0 && touched.After(last) {
			wanted = r.Keys[i]
			known = true
			last = touched
		}
	}
	return wanted, known
}

// stepTowards returns the next safe step towards making key the only key. r must have at least two
// keys, and no silent member.
func stepTowards(key memberlist.KeyReadiness, r *memberlist.Readiness, byFile bool) string {
	how := func(action, inFiles string) string {
		if byFile {
			return inFiles + "."
		}
		return fmt.Sprintf("run \"keys %s\", or %s.", action, inFiles)
	}
	if !r.MayUse(key.ID) {
		return fmt.Sprintf("install %v on %s: %s", key.ID, human.Names(key.Missing), how("install "+key.ID.String(), "append it to the key files"))
	}
	var others, behind []string
	for _, k := range r.Keys {
		if k.ID != key.ID {
			others = append(others, k.ID.String())
			behind = append(behind, k.Using...)
		}
	}
	slices.Sort(behind)
	if len(behind) > 0 {
		return fmt.Sprintf("use %v on %s: %s", key.ID, human.Names(slices.Compact(behind)), how("use "+key.ID.String(), "put it first in the key files"))
	}
	return fmt.Sprintf("remove %s everywhere: %s", others[0], how("remove "+others[0], "delete it from the key files"))
}

// nextPlaintextStep returns advice on the next step from plaintext to encryption.
func nextPlaintextStep(r *memberlist.Readiness) string {
	switch lacking := slices.Concat(r.Silent, r.Keys[0].Missing); {
	case len(lacking) > 0:
		return fmt.Sprintf("Before -plaintext accept, restart %s with this key and -plaintext send.", human.Names(lacking))
	case len(r.Plaintext) > 0:
		return fmt.Sprintf("All members have the key. Restart %s with -plaintext accept.", human.Names(r.Plaintext))
	}
	return "All members are ready for -plaintext refuse."
}

// nextSealStep returns the next step towards SealRequired. Other members advertise SealPreferred
// and SealRequired alike.
func nextSealStep(own memberlist.SealPolicy, r *memberlist.Readiness, members int) string {
	switch old := human.Names(r.OldSealing); {
	case len(r.OldSealing) == members:
		return "Replay protection is off. The first step to enable it is -seal preferred on all members."
	case len(r.OldSealing) > 0:
		return fmt.Sprintf("Before -seal required, set -seal preferred on %s. hashicorp/memberlist cannot do that.", old)
	case len(r.Lost) > 0 && own != memberlist.SealRequired:
		return fmt.Sprintf("Before -seal required, start or forget what has failed: %s.", human.Names(r.Lost))
	case own != memberlist.SealRequired:
		return "All members are ready for -seal required."
	}
	return "This agent refuses replayed packets. Each other member needs -seal required too."
}

// authoritiesInUse says which authority has certified which members, if there are several. Each
// sentence begins with a space.
func authoritiesInUse(r *memberlist.Readiness) (text string) {
	if len(r.Authorities) < 2 {
		return ""
	}
	for _, a := range r.Authorities {
		text += fmt.Sprintf(" Authority %.4x has certified %s.", a.Key, cmp.Or(human.Names(a.Certified), "no running member"))
	}
	return text
}
