package service

import (
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/sim/scenario"
)

// This file decides which members are healthy. It takes the faults only from the events that the day injects.

// hits reports whether an event is a fault of a host.
func (w *world) hits(f scenario.Fault, host int) bool {
	named := slices.Contains(f.Nodes, host)
	switch f.Verb {
	case "partition":
		return !w.staysWithMajority(f, named)
	case "lossy", "udp":
		return named && f.Share > 0.02
	case "delay":
		return named && f.By > 300*time.Millisecond
	case "pause":
		return named
	}
	return false
}

// staysWithMajority reports whether one side of a partition has most hosts, and most of the processes that run.
func (w *world) staysWithMajority(f scenario.Fault, named bool) bool {
	key := side{&f.Nodes[0], named, min(w.now(), f.At+f.Lasts)}
	stays, isKnown := w.majorities[key]
	if !isKnown {
		stays = w.isMajority(f, named, key.at)
		w.majorities[key] = stays
	}
	return stays
}

// side is one side of a partition at some time.
type side struct {
	hosts *int // identifies the partition
	named bool
	at    time.Duration
}

func (w *world) isMajority(f scenario.Fault, named bool, at time.Duration) bool {
	hosts := len(f.Nodes)
	if !named {
		hosts = w.day.Nodes - hosts
	}
	here, all := 0, 0
	for _, r := range w.replicas {
		if r.started > at || r.ended <= at {
			continue
		}
		all++
		if slices.Contains(f.Nodes, r.host) == named {
			here++
		}
	}
	return 2*hosts > w.day.Nodes && 2*here > all
}

// hadFault reports whether the host of a replica has had a fault since then.
func (w *world) hadFault(r *replica, since time.Duration) bool {
	return r.outdatedAt > since || slices.ContainsFunc(w.injected, func(f scenario.Fault) bool {
		return f.At <= w.now() && f.At+f.Lasts > since && w.hits(f, r.host)
	})
}

// noteJoin decides whether a ready replica has joined the cluster. A seed that has restarted, or has lost all members,
// cannot name the cluster, so the replicas that join it form one of their own. They have joined when they list a member of
// the old one, and at the latest when a seed has been healthy for as long as the page allows a join to take.
func (w *world) noteJoin(r *replica, members map[string]bool) {
	if r.ready == never || r.joined != never {
		return
	}
	all := w.running()
	cluster := slices.DeleteFunc(slices.Clone(all), func(old *replica) bool { return old.joined == never })
	listsOne := slices.ContainsFunc(cluster, func(old *replica) bool { return members[old.name] && !w.hasLostAll(old, cluster) })
	seedHasRun := slices.ContainsFunc(all, func(s *replica) bool {
		since := w.now() - w.limit(30*time.Second, time.Minute)
		return w.isSeed(s) && s.started <= since && !w.hadFault(s, since-time.Minute)
	})
	if len(cluster) == 0 || listsOne || seedHasRun {
		r.joined = w.now()
	}
}

// hasLostAll reports whether a fixed seed with a fault lists none of the other members of the cluster.
func (w *world) hasLostAll(seed *replica, cluster []*replica) bool {
	if seed.host >= w.fixedSeeds() || len(cluster) == 1 || !w.hadFault(seed, w.now()-time.Minute) {
		return false
	}
	members := names(seed.list.Members())
	return !slices.ContainsFunc(cluster, func(r *replica) bool { return r != seed && members[r.name] })
}

// staysHealthy reports whether a replica was healthy at that time, and has had no fault since.
func (w *world) staysHealthy(r *replica, since time.Duration) bool {
	return r.joined <= since && !w.hadFault(r, since-time.Minute)
}

// healthy returns the healthy replicas, or none unless most replicas have had no fault for a minute.
func (w *world) healthy() []*replica {
	all := w.running()
	faultless := slices.DeleteFunc(slices.Clone(all), func(r *replica) bool { return w.hadFault(r, w.now()-time.Minute) })
	if 2*len(faultless) <= len(all) {
		return nil
	}
	return slices.DeleteFunc(faultless, func(r *replica) bool { return r.joined == never })
}

// cutOffFrom says for each host whether it is frozen or cut off now, as seen from a healthy replica.
func (w *world) cutOffFrom(from *replica) []bool {
	cutOff := make([]bool, w.day.Nodes)
	for _, f := range w.faults(w.now()) {
		if !isOutage(f) {
			continue
		}
		named := make([]bool, w.day.Nodes)
		for _, host := range f.Nodes {
			named[host] = true
		}
		for host := range cutOff {
			cutOff[host] = cutOff[host] || named[host] != named[from.host]
		}
	}
	return cutOff
}
