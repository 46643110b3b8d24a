// Package pool runs the jobs of package serf that may block.
package pool

import (
	"sync"

	"github.com/swimguard/memberlist/internal/wait"
)

// Pool runs jobs on goroutines that exist only while there are jobs. With one goroutine the jobs
// run in order.
type Pool struct {
	Gate       *wait.Gate // counts the goroutines; when it is closed, no further job starts
	Goroutines int        // the most goroutines that run at once
	Backlog    int        // the most jobs that may wait for a goroutine

	mu      sync.Mutex // no other lock is taken while it is held
	running int
	waiting wait.Queue[func()]
}

// Go starts or queues a job. It returns false if the backlog is full.
func (p *Pool) Go(job func()) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.running < p.Goroutines:
		p.running++
		go p.workLoop(job)
	case p.waiting.Len() < p.Backlog:
		p.waiting.Push(job)
	default:
		return false
	}
	return true
}

// workLoop runs job and then the queued jobs, until none is left.
func (p *Pool) workLoop(job func()) {
	for ; job != nil; job = p.next() {
		if p.Gate.Enter() {
			job()
			p.Gate.Leave()
		}
	}
}

func (p *Pool) next() func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiting.Len() == 0 {
		p.running--
		p.waiting.Clear()
		return nil
	}
	return p.waiting.Pop()
}
