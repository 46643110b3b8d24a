// Package seeds finds the addresses through which a node joins its cluster, and keeps the node
// joined.
//
// A [Source] says which addresses there are now: [DNS], [SRV], [File], several of them with [All],
// or what a user has typed with [Parse]. Any function of that type will do, for example one that
// asks a cloud API. [memberlist.Memberlist.JoinUntil] asks a source until the node has another
// member. [Follow] asks it for as long as the node runs, so that the cluster also becomes one again
// after all its seeds have been replaced.
//
// [Ready] is a readiness probe: it fails until the node has joined, and again when it leaves.
package seeds

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/usertext"
)

// Source returns addresses as [memberlist.Memberlist.Join] takes them. With an error it may return
// those that it has found. DNS, SRV and File look anew at each call, and return an error if they
// find no address.
type Source = func(context.Context) ([]string, error)

// These are variables so that tests can replace the DNS look-ups.
var (
	lookupHost = resolve.LookupHost
	lookupSRV  = resolve.LookupSRV
)

// DNS returns the addresses in the A and AAAA records of name, which is host[:port]. Without a
// port, Join uses the port of its own node.
func DNS(name string) Source {
	host, port, err := net.SplitHostPort(name)
	if err != nil {
		host = strings.Trim(name, "[]")
	}
	return resolve.ByLookup(func(ctx context.Context) ([]string, error) {
		ips, err := lookupHost(ctx, host)
		var found []string
		for _, ip := range ips {
			if port != "" {
				ip = net.JoinHostPort(ip, port)
			}
			found = append(found, ip)
		}
		return atLeastOne(name, found, err)
	})
}

// SRV returns the hosts and ports in the SRV records of name, such as "_gossip._tcp.example.org".
func SRV(name string) Source {
	return resolve.ByLookup(func(ctx context.Context) ([]string, error) {
		records, err := lookupSRV(ctx, name)
		var found []string
		for _, r := range records {
			if r.Target != "." { // the target "." means that the service is not offered (RFC 2782)
				found = append(found, net.JoinHostPort(r.Target, strconv.Itoa(int(r.Port))))
			}
		}
		return atLeastOne("srv:"+name, found, err)
	})
}

func atLeastOne(what string, found []string, err error) ([]string, error) {
	if err == nil && len(found) == 0 {
		err = fmt.Errorf("%s has no address", what)
	}
	return found, err
}

// All returns the addresses of all sources, each once. If some fail, it returns their errors
// together with the addresses of the others.
//
// If you pass the result to [Follow] or [memberlist.Memberlist.JoinUntil], a slow [DNS] or [SRV]
// does not delay the join of the other addresses. A slow function of yours does, because these run
// in turn on the caller's goroutine.
func All(sources ...Source) Source { return resolve.Combine(sources) }

// Parse reads the syntax of the agent's flag -join. Each value is a list as in a [File], of:
//
//	[name/]host[:port]   this address
//	srv:NAME             see [SRV]
//	file:PATH            see [File]; PATH ends only at a comma or with its line
//
// "srv:7946" and "file:7946" are hosts with a port. Empty values are allowed, because the first
// node of a cluster has no seeds. Parse looks nothing up. Its error names a malformed address.
func Parse(values ...string) (Source, error) {
	var sources []Source
	for items := usertext.Items(strings.Join(values, "\n")); len(items) > 0; {
		word := items[0].Text
		kind, name, _ := strings.Cut(word, ":")
		switch isList := strings.Trim(name, "0123456789") != ""; {
		case isList && kind == "srv":
			sources = append(sources, SRV(name))
		case isList && kind == "file":
			// Take the text up to the next comma or the end of the line, because a path may contain
			// spaces even without quotes.
			if tail := items[0].Tail; strings.HasPrefix(tail, word) {
				word, _, _ = strings.Cut(tail, ",")
			}
			sources = append(sources, File(usertext.Value(strings.TrimPrefix(word, "file:"))))
		case word == "srv:" || word == "file:":
			return nil, fmt.Errorf("%q needs a name or a path behind it", word)
		case strings.HasPrefix(word, "/"):
			return nil, fmt.Errorf("%q is no address; for a file of addresses write file:%s", word, word)
		default:
			if err := check(word); err != nil {
				return nil, fmt.Errorf("%.80q: %w", word, err)
			}
			fixed := func(context.Context) ([]string, error) { return []string{word}, nil }
			sources = append(sources, resolve.Independent(fixed))
		}
		items = skipItems(items, len(word))
	}
	return All(sources...), nil
}
