package agent

import (
	"errors"
	"fmt"
	"slices"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/keyfile"
	"github.com/swimguard/memberlist/internal/logs"
)

// reload is what SIGHUP does. Wrong settings change nothing, because Load and SetSealPolicy refuse them before
// the first change.
func (a *Agent) reload() error {
	next, err := Load(a.o.args, a.o.lookupEnv)
	if err != nil {
		return err
	}
	next.plain = next.plain || a.o.followed
	if next.plain != a.o.plain || next.keyFile != a.o.keyFile || (next.key == "") != (a.o.key == "") {
		return errors.New("switching -plain or encryption on or off, or to another -key-file, takes a restart")
	}
	if next.plaintext != a.o.plaintext || next.lockKeys != a.o.lockKeys { // after "reloaded" the operator would rely on them
		return errors.New("a change of -plaintext or -lock-keys takes a restart")
	}
	if err := a.list.SetSealPolicy(next.seal); err != nil {
		return fmt.Errorf("-seal: %w", err)
	}
	a.seal.Store(uint32(next.seal))
	// The same -key as before, or a file that the agent could not write, must not undo a rotation.
	if before := a.current.Swap(next); next.keyVersion != before.keyVersion {
		old := keyIDs(a.o.Config.Keyring)
		if err := a.o.Config.Keyring.SetKeys(next.Config.Keyring.GetKeys()); err != nil {
			return err
		}
		keyfile.LogChange(logs.New(a.log, nil, nil), old, keyIDs(next.Config.Keyring))
	}
	if !a.o.plain { // after the keys, because this can take seconds, in which a member may change the keys
		if _, err := a.changeTags(a.ctx, func(Tags) Tags { return next.tags }); err != nil {
			return err
		}
	}
	a.level.Set(next.level)
	a.warnOfMistakes(next)
	a.setHandlers(next)
	token, _ := readSecret("token-file", a.o.tokenFile)
	secretChanged := map[string]bool{ // a Setting hides a secret, and has only the path of a file
		"serf-rpc-key": next.rpc.authKey != a.o.rpc.authKey,
		"token-file":   a.o.tokenFile != "" && a.token != "" && string(token) != a.token,
	}
	for i, s := range next.Settings {
		if (s.Value != a.o.Settings[i].Value || secretChanged[s.Name]) && !slices.Contains(reloaded, s.Name) {
			a.log.Warn("a changed setting takes a restart", "setting", s.Name)
		}
	}
	return nil
}

func keyIDs(ring *memberlist.Keyring) (ids []memberlist.KeyID) {
	for _, u := range ring.Usage() {
		ids = append(ids, u.ID)
	}
	return ids
}

// reloaded are the flags that reload puts into effect.
var reloaded = []string{"key", "log", "tag", "on", "on-timeout", "seal", "webhook-key-file"}
