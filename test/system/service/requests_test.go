package service

import (
	"cmp"
	"io"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"
)

// request is one call of a replica by another, over TCP.
type request struct {
	at       time.Duration
	from, to *replica
	ok       bool
}

func (r *replica) serverAddress() netip.AddrPort { return netip.AddrPortFrom(r.address.Addr(), 8080) }

func (r *replica) serve() {
	for {
		select {
		case <-r.ctx.Done():
			return
		case conn := <-r.server.StreamCh():
			go func() {
				defer conn.Close()
				conn.SetDeadline(time.Now().Add(2 * time.Second))
				io.CopyN(conn, conn, 1)
			}()
		}
	}
}

// call allows a second for the dial, and another for the answer.
func (r *replica) call(to *replica) bool {
	conn, err := r.server.DialTimeout(to.serverAddress().String(), time.Second)
	if err != nil {
		return false
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Second))
	b := []byte{0}
	conn.Write(b)
	_, err = conn.Read(b)
	return err == nil
}

// sendRequests lets each replica call one other, and be called by one.
func (w *world) sendRequests(rng *rand.Rand) {
	all := w.lockedRunning()
	if len(all) < 2 {
		return
	}
	distance := 1 + rng.IntN(len(all)-1)
	for i, from := range all {
		to := all[(i+distance)%len(all)]
		go func() {
			ok := from.call(to)
			w.mu.Lock()
			defer w.mu.Unlock()
			w.requests = append(w.requests, request{w.now(), from, to, ok})
		}()
	}
}

// answering returns the replicas that have run for a minute, and have answered 98 % of each other's requests in that time.
// They must be a majority. The caller must hold mu.
func (w *world) answering() []*replica {
	since := w.now() - time.Minute
	w.requests = slices.DeleteFunc(w.requests, func(q request) bool { return q.at < since })
	all := w.running()
	found := slices.DeleteFunc(slices.Clone(all), func(r *replica) bool { return r.started > since })
	for 2*len(found) > len(all) {
		byHost := make([]*replica, w.day.Nodes)
		for _, r := range found {
			byHost[r.host] = r
		}
		made, failed := make([]float64, w.day.Nodes), make([]float64, w.day.Nodes)
		for _, q := range w.requests {
			if byHost[q.from.host] != q.from || byHost[q.to.host] != q.to {
				continue
			}
			for _, host := range [...]int{q.from.host, q.to.host} {
				made[host]++
				if !q.ok {
					failed[host]++
				}
			}
		}
		share := func(r *replica) float64 { return failed[r.host] / max(1, made[r.host]) }
		worst := slices.MaxFunc(found, func(a, b *replica) int { return cmp.Compare(share(a), share(b)) })
		if share(worst) <= 0.02 {
			return found
		}
		found = slices.DeleteFunc(found, func(r *replica) bool { return r == worst })
	}
	return nil
}
