package seal

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/keyfile"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/reason"
)

const keySourceTimeout = 10 * time.Second

// Source fills a Ring from Config.KeySource.
type Source struct {
	ask  func(context.Context) ([][]byte, error)
	ring *Ring
	log  *logs.Logger

	// lock is held from the start of a call of ask until the call has returned and its answer has
	// been used. So an old answer never replaces a newer one, and a source that hangs blocks only
	// one goroutine.
	lock   chan struct{}
	warned atomic.Bool // the warning about a key file's permissions has been logged

	failure atomic.Pointer[string] // the error of the last call of ask, or nil
}

// sourceInContext is the context key under which ReadFile finds the Source in its context.
type sourceInContext struct{}

// OpenSource returns a Source, and loads the first keys into ring. It fails only if ring stays
// empty.
func OpenSource(ask func(context.Context) ([][]byte, error), ring *Ring, log *logs.Logger) (*Source, error) {
	s := &Source{ask: ask, ring: ring, log: log, lock: make(chan struct{}, 1)}
	if err := s.Load(context.Background(), func(f func()) bool { go f(); return true }); err != nil {
		if !s.ring.Enabled() {
			return nil, err // or the node would run without encryption
		}
		log.Write(logs.KeysNotLoaded, err)
	}
	return s, nil
}

// Load calls the source once, and puts its keys into the ring. It returns at the timeout even if
// the source ignores its context. start must run a function on a new goroutine, or return false if
// Shutdown has begun.
func (s *Source) Load(ctx context.Context, start func(func()) bool) (err error) {
	caller := ctx
	defer func() {
		if err == nil {
			s.failure.Store(nil)
		} else if err != reason.ErrShutdown {
			if caller.Err() == nil { // a cancellation by the caller is not the source's fault
				s.failure.Store(new("KeySource: " + logs.Escape(err.Error())))
			}
			err = fmt.Errorf("memberlist: KeySource: %w", err)
		}
	}()
	ctx, cancel := context.WithTimeoutCause(context.WithValue(ctx, sourceInContext{}, s), keySourceTimeout, errKeySourceSlow)
	defer cancel()
	select {
	case s.lock <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	var keys [][]byte
	answered := make(chan error, 1)
	used := make(chan struct{})
	defer close(used)
	started := start(func() { // ends when the source and Load have returned
		err := ctx.Err()
		if err == nil {
			keys, err = s.ask(ctx)
		}
		answered <- err
		<-used
		<-s.lock
	})
	if !started {
		<-s.lock
		return reason.ErrShutdown
	}
	select {
	case err = <-answered:
	case <-ctx.Done():
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return err
	case len(keys) == 0:
		return errors.New("it has returned no key")
	}
	before := s.ring.IDs()
	if err := s.ring.Set(keys); err != nil {
		return err
	}
	keyfile.LogChange(s.log, before, s.ring.IDs())
	return nil
}

var errKeySourceSlow = reason.TimeoutError("its answer")

// Failure returns the error of the last call of the source, or "".
func (s *Source) Failure() string {
	if text := s.failure.Load(); text != nil {
		return *text
	}
	return ""
}

// ReadFile reads a file of keys. If ctx comes from a Source, it warns once if all users can read or
// write the file.
func ReadFile(ctx context.Context, path string) ([][]byte, error) {
	keys, err := keyfile.Read(path)
	s, fromSource := ctx.Value(sourceInContext{}).(*Source)
	if fromSource && err == nil && keyfile.OpenToAll(path) {
		if warned := s.warned.Swap(true); !warned {
			s.log.Write(logs.KeyFileOpen, path)
		}
	}
	return keys, err
}
