package joining

import (
	"context"
	"iter"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/shell/pushpull"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/wait"
)

// While a node waits for a slow source, name or seed, it joins the seeds that it knows already.
// It first checks which of them answer. Unlike the program's joins, checks can run in parallel,
// and can be cancelled without harm.

const (
	// offerDelay is how long addresses that are known wait for those that are not known yet.
	offerDelay = 250 * time.Millisecond

	// checkGap separates two checks, so that a seed that answers makes most of them unnecessary.
	checkGap = 50 * time.Millisecond

	// recheckDelay follows a failed check of a node that is alone.
	recheckDelay = 2 * time.Second

	// maxChecks bounds the sockets: with the exchanges of a Join, there are 64.
	maxChecks = 64 - joinParallel
)

// Meanwhile says how a node joins seeds while it waits for slow ones.
type Meanwhile struct {
	Join       func(address string)
	Skip       map[string]bool // true for the addresses that need no check
	CheckDelay time.Duration   // added before the first check of an offer
}

// JoinMeanwhile calls work on another goroutine, and waits for it. If that takes long, it calls
// m.Join with each address from resolve.Offer at which a node answers that is no member.
func (j *Joiner) JoinMeanwhile(ctx context.Context, m Meanwhile, work func(context.Context)) {
	limit := joinParallel
	if j.inbox.Alone() {
		limit = maxChecks
	}
	c := j.newChecks(ctx, limit)
	defer c.stop()
	c.skip = m.Skip
	c.delay = offerDelay + m.CheckDelay
	c.running.Go(func() {
		defer c.cancel()
		work(resolve.WithOffers(ctx, c.offer))
	})
	for {
		select {
		case <-c.ctx.Done():
			return
		case to := <-c.answered:
			if c.ctx.Err() == nil && !j.hasMemberAt(to.Addr) {
				m.Join(joinArgument(to))
			}
		}
	}
}

// AskSource calls a seeds.Source once. While a look-up in the source is slow, it calls m.Join for
// the addresses of the other parts, as JoinMeanwhile does.
func (j *Joiner) AskSource(ctx context.Context, m Meanwhile, source resolve.Source) (found []string, err error) {
	ctx = resolve.WithLookupLimit(ctx)
	rest := resolve.CallProgram(ctx, source)
	j.JoinMeanwhile(ctx, m, func(ctx context.Context) { found, err = rest(ctx) })
	return found, err
}

func (j *Joiner) hasMemberAt(at netip.AddrPort) bool {
	isThere := func(n *swim.Node) bool { return driver.NodeEndpoint(n).Addr == at }
	return isThere(j.inbox.Self()) || slices.ContainsFunc(j.driver.Running(), isThere)
}

// seedChecks finds out which seeds answer. Its look-ups and checks end with ctx.
type seedChecks struct {
	joiner   *Joiner
	ctx      context.Context
	cancel   context.CancelFunc
	limit    int // of the addresses to check
	skip     map[string]bool
	delay    time.Duration // between an offer and its first check
	answered chan swim.Endpoint
	lookups  resolve.Slots
	running  sync.WaitGroup

	mu   sync.Mutex // leaf
	seen map[netip.AddrPort]bool
	next time.Time // the earliest start of the next check
}

func (j *Joiner) newChecks(ctx context.Context, limit int) *seedChecks {
	ctx, cancel := j.life.Bind(ctx)
	return &seedChecks{
		joiner:   j,
		ctx:      ctx,
		cancel:   cancel,
		limit:    limit,
		answered: make(chan swim.Endpoint),
		lookups:  resolve.NewSlots(),
		seen:     map[netip.AddrPort]bool{},
	}
}

func (c *seedChecks) stop() {
	c.cancel()
	c.running.Wait()
}

// offer checks the addresses of arguments for Join, unless the work ends soon.
func (c *seedChecks) offer(args []string) {
	c.running.Go(func() {
		if wait.Sleep(c.ctx, c.delay) {
			c.lookups.Each(args, c.lookUp)
		}
	})
}

func (c *seedChecks) lookUp(_ int, arg string) {
	if c.ctx.Err() != nil {
		return
	}
	found, _ := c.joiner.resolve(c.ctx, arg) // the Join that follows the work reports errors
	for _, to := range found {
		c.start(to)
	}
}

// start begins to check an address that no member has, once and within the limit.
func (c *seedChecks) start(to swim.Endpoint) {
	if c.skip[joinArgument(to)] || c.joiner.hasMemberAt(to.Addr) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.seen[to.Addr] || len(c.seen) >= c.limit {
		return
	}
	c.seen[to.Addr] = true
	delay := max(0, time.Until(c.next))
	c.next = time.Now().Add(delay + checkGap)
	c.running.Go(func() { c.check(to, delay) })
}

func (c *seedChecks) check(to swim.Endpoint, delay time.Duration) {
	for wait.Sleep(c.ctx, delay) && !c.joiner.hasMemberAt(to.Addr) {
		if _, err := c.joiner.pushPull.ReadTable(c.ctx, to); err == nil {
			select {
			case c.answered <- to:
			case <-c.ctx.Done():
			}
			return
		}
		if !c.joiner.inbox.Alone() {
			return
		}
		delay = recheckDelay
	}
}

// answer is the result of a check.
type answer struct {
	index int // of the address
	table *pushpull.Remote
	err   error
}

// checkAll reads the tables at all addresses at once, because each silent one takes TCPTimeout.
// Its goroutines end with the loop, which waits for them.
func (j *Joiner) checkAll(ctx context.Context, all []swim.Endpoint) iter.Seq[answer] {
	return func(yield func(answer) bool) {
		var asks sync.WaitGroup
		defer asks.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		answers := make(chan answer, len(all))
		for i, at := range all {
			asks.Go(func() {
				table, err := j.pushPull.ReadTable(ctx, at)
				answers <- answer{i, table, err}
			})
		}
		for range all {
			if !yield(<-answers) {
				return
			}
		}
	}
}

// Answering checks IP addresses from LookupSeeds, and returns those whose node answers and has not
// left. For Status, a failure counts as that of a join.
func (j *Joiner) Answering(ctx context.Context, addresses []string) []string {
	answering := make([]string, len(addresses))
	var all []swim.Endpoint
	for _, address := range addresses {
		found, _ := j.resolve(ctx, address) // cannot fail for an IP address
		all = append(all, found...)
	}
	for a := range j.checkAll(ctx, all) {
		to := all[a.index]
		if a.err != nil && ctx.Err() == nil {
			j.report.Seeds.Tried(to.Addr, &Failure{Address: to.String(), Err: a.err})
		}
		if a.err == nil && !a.table.PeerInfo(to).HasLeft() {
			answering[a.index] = addresses[a.index]
		}
	}
	return slices.DeleteFunc(answering, func(address string) bool { return address == "" })
}
