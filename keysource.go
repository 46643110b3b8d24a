package memberlist

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"golang.org/x/crypto/argon2"

	"github.com/swimguard/memberlist/internal/keyfile"
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/wait"
)

const (
	keyReloadInterval = time.Minute
	keySourceTimeout  = 10 * time.Second
	passphraseMin     = 12 // characters
)

// KeyFile returns a Config.KeySource that reads the file at path. The file has one key on each line, in
// base64 or hexadecimal, the primary key first; # begins a comment. Serf's JSON list of keys is read too.
// The node logs a warning if all users may read or write the file.
//
// To change the file, write a new one and rename it, or the node may read half of it.
func KeyFile(path string) func(context.Context) ([][]byte, error) {
	return func(ctx context.Context) ([][]byte, error) {
		keys, err := keyfile.Read(path)
		if s, ok := ctx.Value(sourceInContext{}).(*keySource); ok && err == nil && keyfile.OpenToAll(path) && !s.warned.Swap(true) {
			s.log.Write(logs.KeyFileOpen, path)
		}
		return keys, err
	}
}

// KeyFromPassphrase derives a key of 32 bytes. All members must give the same bytes for both arguments.
// cluster is no secret: it makes the keys of two clusters differ. It fails if the passphrase has
// fewer than 12 characters.
//
// Prefer a random key, because an attacker with one recorded packet can try passphrases offline. Each
// try, like each call, takes 64 MiB and some tenths of a second (Argon2id, RFC 9106, section 4).
func KeyFromPassphrase(passphrase, cluster string) ([]byte, error) {
	if utf8.RuneCountInString(passphrase) < passphraseMin {
		return nil, fmt.Errorf("memberlist: a passphrase needs at least %d characters", passphraseMin)
	}
	const passes, kibibytes, lanes = 3, 64 << 10, 4
	salt := sha256.Sum256([]byte("memberlist passphrase\x00" + cluster))
	return argon2.IDKey([]byte(passphrase), salt[:16], passes, kibibytes, lanes, 32), nil
}

// ReloadKeys asks Config.KeySource now, and gives its keys to the Keyring. It waits for 10 s at most.
// After an error the keys are unchanged. The error matches the source's error, the cause of ctx,
// ErrTimeout or ErrShutdown. ReloadKeys also fails if there is no KeySource.
func (m *Memberlist) ReloadKeys(ctx context.Context) error {
	if m.closing.Load() {
		return ErrShutdown
	}
	if m.keySource == nil {
		return errors.New("memberlist: cannot reload keys: Config.KeySource is not set")
	}
	ctx, cancel := m.bind(ctx)
	defer cancel()
	return m.keySource.load(ctx, &m.workers)
}

// keyLoop reloads the keys each minute. Create starts it if there is a KeySource. It ends
// with m.ctx; Shutdown waits for it in m.loops.
func (m *Memberlist) keyLoop() {
	defer m.loops.Leave()
	for wait.Sleep(m.ctx, keyReloadInterval) {
		if err := m.ReloadKeys(m.ctx); err != nil && !m.closing.Load() {
			m.log.Write(logs.KeysNotLoaded, err)
		}
	}
}

// keySource fills a Keyring from Config.KeySource.
type keySource struct {
	ask  func(context.Context) ([][]byte, error)
	ring *Keyring
	log  *logs.Logger

	// turn is full from the start of a call of ask until the call has returned and its answer has been
	// used. So an old answer never replaces a new one, and a source that hangs holds one goroutine.
	turn   chan struct{}
	warned atomic.Bool // the log has named a key file that is open to all

	failure atomic.Pointer[string] // the error of the last call of ask, or nil
}

// sourceInContext is the context key under which KeyFile finds the keySource in its context.
type sourceInContext struct{}

// openKeySource loads the first keys and sets conf.Keyring. It returns nil if there is no KeySource.
func openKeySource(conf *Config, log *logs.Logger) (*keySource, error) {
	if conf.KeySource == nil {
		return nil, nil
	}
	s := &keySource{ask: conf.KeySource, ring: conf.Keyring, log: log, turn: make(chan struct{}, 1)}
	if s.ring == nil {
		s.ring = new(Keyring)
	}
	if err := s.load(context.Background(), new(wait.Gate)); err != nil {
		if !s.ring.enabled() {
			return nil, err // or the node would run without encryption
		}
		log.Write(logs.KeysNotLoaded, err)
	}
	conf.Keyring = s.ring
	return s, nil
}

// load asks the source once. It does not wait for a source that ignores its context.
func (s *keySource) load(ctx context.Context, workers *wait.Gate) (err error) {
	caller := ctx
	defer func() {
		if err == nil {
			s.failure.Store(nil)
		} else if err != ErrShutdown {
			if caller.Err() == nil { // otherwise the source is not to blame
				s.failure.Store(new("KeySource: " + logs.Escape(err.Error())))
			}
			err = fmt.Errorf("memberlist: KeySource: %w", err)
		}
	}()
	ctx, cancel := context.WithTimeoutCause(context.WithValue(ctx, sourceInContext{}, s), keySourceTimeout, errKeySourceSlow)
	defer cancel()
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if !workers.Enter() {
		<-s.turn
		return ErrShutdown
	}
	var keys [][]byte
	answered, used := make(chan error, 1), make(chan struct{})
	defer close(used)
	go func() { // ends when the source and load have returned
		defer workers.Leave()
		err := ctx.Err()
		if err == nil {
			keys, err = s.ask(ctx)
		}
		answered <- err
		<-used
		<-s.turn
	}()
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
	before := s.ring.ids()
	if err := s.ring.SetKeys(keys); err != nil {
		return err
	}
	keyfile.LogChange(s.log, before, s.ring.ids())
	return nil
}

var errKeySourceSlow = timeoutError("its answer")
