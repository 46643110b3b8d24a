package agent

import (
	"cmp"
	"crypto/ed25519"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/usertext"
)

// identityOptions are the flags for memberlist.Identity.
type identityOptions struct {
	file, certificate string
	authorities       listFlag
	require           bool
}

func (o *identityOptions) addFlags(fs *flag.FlagSet) {
	fs.StringVar(&o.file, "identity", "", "`file` with this member's own key, made if it is missing;\nmembers with such keys cannot impersonate each other")
	fs.StringVar(&o.certificate, "certificate", "", "the `text` that memberlist authority has printed for this member")
	fs.Var(&o.authorities, "authority", "public `key` of an authority that signs members; may be repeated")
	fs.BoolVar(&o.require, "require-identity", false, "refuse members without -identity, and with -authority those without -certificate")
}

func (o *identityOptions) apply(c *memberlist.Config, checkOnly bool) error {
	needsFile := o.certificate != "" || len(o.authorities) > 0 || o.require
	switch {
	case o.file == "" && needsFile:
		return errors.New("-certificate, -authority and -require-identity need -identity")
	case o.file == "":
		return nil
	case o.require && len(o.authorities) > 0 && o.certificate == "":
		return errors.New("-require-identity with -authority needs -certificate: see memberlist help authority")
	}
	startWouldMakeFile := checkOnly && o.certificate == "" && isMissing(o.file)
	if startWouldMakeFile {
		if err := o.cannotMake(checkDirectoryOf(o.file)); err != nil {
			return err
		}
	}
	id, err := o.read(checkOnly)
	if err != nil {
		return fmt.Errorf("-identity: %w", err)
	}
	id.Certificate, err = hex.DecodeString(usertext.Value(o.certificate))
	if err != nil {
		return errors.New("-certificate: give the hexadecimal digits that the subcommand authority has printed, not a file")
	}
	for _, text := range o.authorities {
		key, err := ParsePublicKey(text)
		if err != nil {
			return fmt.Errorf("-authority: %w", err)
		}
		id.Authorities = append(id.Authorities, key)
	}
	id.Require, c.Identity = o.require, id
	return nil
}

// read returns the identity in the file of -identity. It creates a missing file only if the agent
// will use the new key, so not with checkOnly: -print-config often runs as a different user, whose
// file the agent could not read.
func (o *identityOptions) read(checkOnly bool) (*memberlist.Identity, error) {
	switch _, err := os.Stat(o.file); {
	case !errors.Is(err, os.ErrNotExist):
	case o.certificate != "":
		return nil, hostError{fmt.Errorf(`%s is missing, and -certificate fits no other key; restore the file, or make a new one with "memberlist identity" and have it signed`, o.file)}
	case checkOnly:
		_, key, err := ed25519.GenerateKey(nil)
		return &memberlist.Identity{Key: key}, err
	}
	return memberlist.IdentityFile(o.file)
}

// cannotMake gives err, which may be nil, the wording of memberlist.IdentityFile.
func (o *identityOptions) cannotMake(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("-identity: memberlist: identity file %s is missing, and cannot be made in %s: %w", o.file, filepath.Dir(o.file), cmp.Or(errors.Unwrap(err), err))
}

// ParsePublicKey parses a key as "memberlist identity" prints it. Its error does not quote text,
// because the user may have given a secret by mistake.
func ParsePublicKey(text string) (ed25519.PublicKey, error) {
	key, err := hex.DecodeString(usertext.Value(text))
	if err != nil || len(key) != ed25519.PublicKeySize {
		return nil, errors.New(`a public key is the 64 hexadecimal digits that "memberlist identity FILE" prints`)
	}
	return key, nil
}

// nextStep returns advice on the next step towards -require-identity. It returns "" without
// -identity.
func (o *identityOptions) nextStep(r *memberlist.Readiness) string {
	needed := "-identity"
	if len(o.authorities) > 0 {
		needed = "-identity and -certificate"
	}
	switch {
	case o.file == "":
		return ""
	case o.require:
		return "This agent refuses members without " + needed + ". Each other member needs -require-identity too."
	case len(r.Unsigned) > 0:
		return fmt.Sprintf("Before -require-identity, restart %s with %s.", human.Names(r.Unsigned), needed)
	}
	return "All members are ready for -require-identity."
}
