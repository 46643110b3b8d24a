package main

import (
	"crypto/ed25519"
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/internal/keyfile"
)

var identitySubcommand = subcommand{
	name: "identity", summary: "print the public key of a member or an authority", args: "FILE", least: 1, most: 1,
	help: `Prints the public key for the private key in FILE, and makes that file if it is missing.
The file is for the -identity of an agent, or for the -private-key of memberlist authority.`,
	define: func(*flag.FlagSet) action {
		return func(c *client, args []string) error {
			id, err := c.privateKey(args[0])
			if err == nil {
				c.printValue("public_key", hex.EncodeToString(id.Key.Public().(ed25519.PublicKey)))
			}
			return err
		}
	},
}

var authoritySubcommand = subcommand{
	name: "authority", summary: "sign the certificate of a member", args: "-private-key FILE NAME PUBLIC_KEY", least: 2, most: 2,
	help: `Prints the -certificate for the member NAME. PUBLIC_KEY is what memberlist identity prints
on that member. If two keys have a certificate for one name, the one that expires later wins.`,
	define: func(fs *flag.FlagSet) action {
		var lasts time.Duration
		keyFile := fs.String("private-key", "", "`file` with the authority's key, made by memberlist identity")
		label := fs.String("label", "", "the cluster's `label`")
		option.Time(fs, &lasts, "for", 365*option.Day, time.Second, option.Ever, "`time` until the certificate expires")
		return func(c *client, args []string) error {
			member, err := agent.ParsePublicKey(args[1])
			if err != nil {
				return usagef("%v", err)
			} else if *keyFile == "" {
				return usagef("-private-key is missing")
			}
			// Check that the file exists, or privateKey would create a second authority at a
			// mistyped path.
			if _, err := os.Stat(*keyFile); err != nil {
				return fmt.Errorf(`%w; "memberlist identity FILE" makes the key of a new authority`, err)
			}
			authority, err := c.privateKey(*keyFile)
			if err != nil {
				return err
			}
			certificate, err := memberlist.SignMember(authority.Key, *label, args[0], member, time.Now().Add(lasts))
			if err == nil {
				c.printValue("certificate", hex.EncodeToString(certificate))
			}
			return err
		}
	},
}

// privateKey reads a key file, or creates it if it is missing. It warns if all users can read the
// file.
func (c *client) privateKey(path string) (*memberlist.Identity, error) {
	id, err := memberlist.IdentityFile(path)
	if err == nil && keyfile.OpenToAll(path) {
		fmt.Fprintf(c.err, "warning: %s has a private key, and is open to all users; use chmod 600\n", human.Text(path))
	}
	return id, err
}
