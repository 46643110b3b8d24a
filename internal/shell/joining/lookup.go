package joining

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/sockets"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// LookupSeeds looks up arguments for Join, as layer.Node.LookupSeeds describes.
func (j *Joiner) LookupSeeds(ctx context.Context, existing []string) (isMember map[string]bool, err error) {
	ctx, cancel := j.life.Bind(ctx)
	defer cancel()
	var args []string
	var addrs []netip.AddrPort
	found := make([][]swim.Endpoint, len(existing))
	errs := make([]error, len(existing)) // not returned, because Join will report them
	resolve.Offer(ctx, slices.DeleteFunc(slices.Clone(existing), resolve.IsName))
	resolve.NewSlots().Each(existing, func(i int, arg string) {
		if resolve.IsName(arg) {
			found[i], errs[i] = j.resolve(ctx, arg)
			resolve.Offer(ctx, joinArguments(found[i]))
		}
	})
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	j.readiness.dnsFailed.Store(slices.ContainsFunc(errs, resolve.TimedOut))
	for i, arg := range existing {
		if len(found[i]) == 0 {
			ip, _ := resolve.IPAddress(arg, j.settings.Port())
			args = append(args, arg)
			addrs = append(addrs, ip)
		}
		for _, to := range found[i] {
			args = append(args, joinArgument(to))
			addrs = append(addrs, to.Addr)
		}
	}
	var occupied map[netip.AddrPort]bool
	j.driver.Step(func(s *core.Core, _ time.Time) { occupied = s.Search().ListSeeds(addrs) })
	j.report.Seeds.List(occupied)
	isMember = make(map[string]bool, len(args))
	for i, arg := range args {
		isMember[arg] = occupied[addrs[i]]
	}
	return isMember, nil
}

// joinArgument returns an address in the form that Join takes.
func joinArgument(to swim.Endpoint) string {
	if to.Name == "" {
		return to.Addr.String()
	}
	return to.Name + "/" + to.Addr.String()
}

func joinArguments(all []swim.Endpoint) []string {
	args := make([]string, len(all))
	for i, to := range all {
		args[i] = joinArgument(to)
	}
	return args
}

// resolve returns the addresses for one argument of Join.
func (j *Joiner) resolve(ctx context.Context, arg string) ([]swim.Endpoint, error) {
	r := resolve.Resolver{
		Port:       j.settings.Port(),
		ConfigPath: j.settings.DNSConfig(),
		FellBack:   func(host string, err error) { j.report.Log.Write(logs.LookupFellBack, host, err) },
		System:     resolve.LookupNetIP,
	}
	name, addrs, err := r.Resolve(resolve.On(ctx, j.settings.Transport), arg)
	found := make([]swim.Endpoint, len(addrs))
	for i, addr := range addrs {
		found[i] = swim.Endpoint{Addr: addr, Name: name}
	}
	return found, err
}

// withAdvice adds a hint to err if arg may be an IPv6 address that lacks brackets. It adds none if
// a node was reached at the address.
func withAdvice(arg string, resolved bool, err error) error {
	if resolved && !sockets.FoundNobody(err) {
		return err
	}
	return resolve.AdviseBrackets(arg, err)
}
