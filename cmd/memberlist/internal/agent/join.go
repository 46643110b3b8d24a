package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/keyfile"
	"github.com/swimguard/memberlist/internal/wait"
)

// The lists behind srv: and file: are read again after these times.
const (
	rereadAlone  = 2 * time.Second
	rereadJoined = 30 * time.Second
)

// lookupSRV is replaced by tests.
var lookupSRV = net.DefaultResolver.LookupSRV

// joinLoop contacts each address of -join once, also those that appear later in a srv: or file: list. The
// Memberlist itself tries again (see HealInterval): addresses that have never answered, and all of them when this
// member is alone. So an agent may be started before the others.
func (a *Agent) joinLoop() {
	known, plain := a.joinFirst()
	if plain {
		return
	}
	a.awaitPlainCluster()
	for slices.ContainsFunc(a.o.join, isList) {
		pause := rereadJoined
		if a.list.Status().Alone {
			pause = rereadAlone
		}
		if !wait.Sleep(a.ctx, pause) {
			return
		}
		listed, err := expand(a.ctx, a.o.join)
		added := without(listed, known)
		if len(added) > 0 {
			a.join(a.ctx, added) // the Memberlist logs an address that keeps failing
		}
		if err != nil {
			a.log.Debug("cannot read the addresses to join", "err", err)
			known = append(known, added...)
			continue
		}
		for _, removed := range without(known, listed) {
			a.list.Forget(removed)
		}
		known = listed
	}
}

func without(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(item string) bool { return slices.Contains(others, item) })
}

// joinFirst returns the addresses that it has tried, and the result of noticePlainCluster.
func (a *Agent) joinFirst() (addrs []string, plain bool) {
	defer close(a.joined)
	if len(a.o.join) == 0 {
		return nil, false
	}
	addrs, err := expand(a.ctx, a.o.join)
	if err != nil {
		a.log.Warn("cannot read the addresses to join", "err", err)
	}
	if len(addrs) > 0 {
		_, err = a.join(a.ctx, addrs)
	}
	switch own := a.list.Status(); {
	case a.ctx.Err() != nil:
	case a.noticePlainCluster():
		plain = true
	case err != nil && a.o.joinOnce:
		a.joinFailed <- err
	case own.Alone && err != nil:
		a.log.Warn("no other member yet; joining goes on", "err", err)
	case own.Alone:
		a.log.Warn("no other member yet; joining goes on", "status", own)
	default:
		a.log.Info("joined", "status", own)
	}
	return addrs, plain
}

// join ignores earlier user events, because they would be printed with the present time.
func (a *Agent) join(ctx context.Context, addrs []string) (answered int, err error) {
	hint := "does not speak Serf's protocol. If its members are plain memberlist programs, start this agent with -plain"
	if a.o.plain {
		hint = "is not plain memberlist. If its members are agents or use Serf, start this agent without -plain and -meta"
		answered, err = a.list.JoinContext(ctx, addrs)
	} else {
		answered, err = a.node.JoinContext(ctx, addrs, true)
	}
	if failed, ok := errors.AsType[*memberlist.JoinError](err); ok { // drops the heading and the bullets
		err = errors.Join(failed.Unwrap()...)
	}
	if errors.Is(err, memberlist.ErrDecrypt) || errors.Is(err, memberlist.ErrNotEncrypted) || errors.Is(err, memberlist.ErrEncryptionNotConfigured) {
		err = fmt.Errorf("%w; check that both have the same keys in -key-file, and that this is the port of -bind, not of -http", err)
	}
	// A seed of this library refuses by a RemoteError, which has only the text of its VersionError.
	if err != nil && strings.Contains(err.Error(), "delegate protocol version") {
		err = fmt.Errorf("%w; that cluster %s", err, hint)
	}
	return answered, err
}

// isList reports whether a value of -join is srv:NAME or file:PATH. With a port behind the colon it is a host.
func isList(value string) bool {
	kind, rest, _ := strings.Cut(value, ":")
	return (kind == "srv" || kind == "file") && strings.Trim(rest, "0123456789") != ""
}

// expand replaces srv:NAME and file:PATH by their addresses. After an error it returns the other addresses.
func expand(ctx context.Context, values []string) (addrs []string, errs error) {
	for _, value := range values {
		found, err := addressesOf(ctx, value)
		if err == nil && len(found) == 0 {
			err = fmt.Errorf("%s has no address", value)
		}
		addrs, errs = append(addrs, found...), errors.Join(errs, err)
	}
	return addrs, errs
}

func addressesOf(ctx context.Context, value string) (addrs []string, err error) {
	if !isList(value) {
		return []string{value}, nil
	}
	kind, name, _ := strings.Cut(value, ":")
	if kind == "srv" {
		_, records, err := lookupSRV(ctx, "", "", name)
		for _, r := range records {
			addrs = append(addrs, net.JoinHostPort(r.Target, strconv.Itoa(int(r.Port))))
		}
		return addrs, err
	}
	data, err := keyfile.ReadText(name)
	for line := range strings.Lines(string(data)) {
		line, _, _ = strings.Cut(line, "#")
		addrs = append(addrs, strings.Fields(line)...)
	}
	return addrs, err
}
