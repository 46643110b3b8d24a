package main

import (
	"crypto/ed25519"
	"flag"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
)

func identityUsage(w io.Writer) {
	fmt.Fprint(w, `Usage: memberlist identity FILE

Prints the public key for the private key in FILE, and makes that file if it is missing.
The file is for the -identity of an agent, or for the -private-key of the verb authority.
`)
}

func identityCommand(args []string, std streams) int {
	args, status, ok := parseArgs(flag.NewFlagSet("identity", flag.ContinueOnError), args, 1, std)
	if !ok {
		return status
	}
	if len(args) == 0 {
		return report("identity", usagef("name the FILE"), std)
	}
	id, err := memberlist.IdentityFile(args[0])
	if err == nil {
		fmt.Fprintf(std.out, "%x\n", id.Key.Public().(ed25519.PublicKey))
	}
	return report("identity", err, std)
}

type authorityOptions struct {
	keyFile, label, lasts string
}

func (o *authorityOptions) flags() *flag.FlagSet {
	fs := flag.NewFlagSet("authority", flag.ContinueOnError)
	fs.StringVar(&o.keyFile, "private-key", "", "`file` with the authority's key, which the verb identity has made")
	fs.StringVar(&o.label, "label", "", "the cluster's `label`")
	fs.StringVar(&o.lasts, "for", "365d", "`time` until the certificate expires, such as 90d or 12h")
	return fs
}

func authorityUsage(w io.Writer) {
	fmt.Fprint(w, `Usage: memberlist authority -private-key FILE [flags] NAME PUBLIC_KEY

Prints the -certificate for the member NAME. PUBLIC_KEY is what the verb identity prints
on that member. If two keys have a certificate for one name, the one that ends later wins.

`)
	printFlags(w, new(authorityOptions).flags())
}

func authorityCommand(args []string, std streams) int {
	var o authorityOptions
	args, status, ok := parseArgs(o.flags(), args, 2, std)
	if !ok {
		return status
	}
	certificate, err := o.sign(args)
	if err == nil {
		fmt.Fprintf(std.out, "%x\n", certificate)
	}
	return report("authority", err, std)
}

func (o *authorityOptions) sign(args []string) ([]byte, error) {
	if o.keyFile == "" || len(args) < 2 {
		return nil, usagef("give -private-key, the member's NAME and its PUBLIC_KEY")
	}
	lasts, err := time.ParseDuration(o.lasts)
	if number, inDays := strings.CutSuffix(o.lasts, "d"); inDays {
		var days int64
		days, err = strconv.ParseInt(number, 10, 16)
		lasts = time.Duration(days) * 24 * time.Hour
	}
	if err != nil || lasts <= 0 {
		return nil, usagef("-for %s: must be positive, such as 90d or 12h", o.lasts)
	}
	member, err := agent.ParsePublicKey(args[1])
	if err != nil {
		return nil, usagef("%v", err)
	}
	if _, err := os.Stat(o.keyFile); err != nil { // a mistyped path must not make a second authority
		return nil, fmt.Errorf(`%w; "memberlist identity FILE" makes the key of a new authority`, err)
	}
	authority, err := memberlist.IdentityFile(o.keyFile)
	if err != nil {
		return nil, err
	}
	return memberlist.SignMember(authority.Key, o.label, args[0], member, time.Now().Add(lasts))
}
