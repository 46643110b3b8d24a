package agent

import (
	"errors"
	"fmt"
	"os"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/keyfile"
	"github.com/swimguard/memberlist/internal/usertext"
)

func (o *Options) keys(c *memberlist.Config) error {
	var keys [][]byte
	parse, read := usertext.ParseKey, keyfile.Read
	if o.serf.invokedAsSerf {
		parse, read = usertext.ParseSerfKey, keyfile.ReadAsSerf
	}
	switch {
	case o.key != "" && o.keyFile != "":
		return errors.New("-key and -key-file exclude each other")
	case o.key != "":
		key, err := parse(o.key)
		if err != nil {
			return fmt.Errorf("-key: %w", err)
		}
		keys = [][]byte{key}
	case o.keyFile != "":
		info, err := os.Stat(o.keyFile)
		if err == nil {
			o.keyVersion = info.ModTime().String()
		}
		keys, err = read(o.keyFile)
		if err != nil {
			return fmt.Errorf("-key-file: %w", err)
		}
	default:
		return nil
	}
	ring, err := memberlist.NewKeyring(keys, keys[0])
	if err != nil {
		return err
	}
	c.Keyring = ring
	o.keyVersion += fmt.Sprint(keys)
	return nil
}

func (o *Options) takesKeyRequests() bool { return !o.plain && !o.lockKeys }

func (o *Options) secretFiles() []string {
	return []string{o.keyFile, o.identity.file, o.tokenFile, o.rpc.keyFile, o.on.keyFile}
}

// warnOfOpenSecrets warns of secret files that all users may read. It is only a warning, because
// the directory's permissions may keep other users out.
func (o *Options) warnOfOpenSecrets(warn warnFunc) {
	for _, path := range append(o.secretFiles(), o.secretTemplates()...) {
		if keyfile.OpenToAll(path) {
			warn("a file with a secret is open to all users; use chmod 600", "file", path)
		}
	}
}
