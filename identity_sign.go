package memberlist

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
	"github.com/swimguard/memberlist/internal/wire"
)

// This file signs this node's records, outside the lock. identity_verify.go checks those of other members.

const (
	// signPause limits the rate of signatures, because each accusation causes one, and all members must check it.
	signPause = 50 * time.Millisecond
	signRetry = time.Second
)

// identity is Config.Identity as it was at Create, and what this node needs to use it.
type identity struct {
	Identity
	public   []byte        // of Key
	unsigned chan struct{} // wakes signLoop

	// For Status: the member that was refused last, and when, in Unix nanoseconds.
	refused   atomic.Pointer[string]
	refusedAt atomic.Int64

	mu                     sync.Mutex   // leaf
	gossip, pushed, pulled rate.Limiter // see checksPerSecond
}

func (id *identity) wake() {
	select {
	case id.unsigned <- struct{}{}:
	default:
	}
}

// introduce signs the first record of a node that has an Identity, and starts signLoop.
func (m *Memberlist) introduce(self *Node) error {
	if m.config.Identity == nil {
		return nil
	}
	if self.Port == 0 {
		return errors.New("memberlist: a node with an Identity cannot advertise port 0")
	}
	id := &identity{Identity: *m.config.Identity, unsigned: make(chan struct{}, 1)}
	id.Authorities = slices.Clone(id.Authorities)
	id.public = bytes.Clone(id.publicKey())
	own := wire.Credential{Key: id.public}
	if len(id.Certificate) > 0 {
		id.Certificate = bytes.Clone(id.Certificate)
		own.Certificate = id.Certificate
	}
	m.identity = id
	if err := m.signStatement(m.swim.Introduce(time.Now(), (*swim.Node)(self), own)); err != nil {
		return fmt.Errorf("memberlist: Identity.Key cannot sign: %w", err)
	}
	m.warnIfCertificateEnds()
	if id.Require && len(id.Certificate) > 0 && len(id.Authorities) == 0 {
		m.log.Write(logs.NoAuthorities)
	}
	m.workers.Enter()
	go m.signLoop()
	return nil
}

// signStatement calls the program's signer, and sets s.Signature.
func (m *Memberlist) signStatement(s *core.Statement) (err error) {
	call, ok := m.enterCall("Identity.Key", "", time.Now())
	if !ok {
		return ErrShutdown
	}
	defer m.leaveCall(call)
	s.Signature, err = sign(m.identity.Key, s.Bytes(m.label))
	return err
}

// signLoop signs the statements of the protocol. Create starts it. It ends with m.ctx, or when the
// signer returns after that; Shutdown waits for it in m.workers.
func (m *Memberlist) signLoop() {
	defer m.workers.Leave()
	for {
		select {
		case <-m.ctx.Done():
			return
		case <-m.identity.unsigned:
			wait.Sleep(m.ctx, m.signNext())
		}
	}
}

// signNext signs the statement that waits, and returns the pause that must follow.
func (m *Memberlist) signNext() time.Duration {
	m.mu.Lock()
	statement := m.swim.Unsigned()
	m.mu.Unlock()
	if statement == nil {
		return 0
	}
	err := m.signStatement(statement)
	if err != nil && !m.closing.Load() {
		m.log.Write(logs.SignerFailed, err)
	}
	if err != nil && !statement.Goodbye { // a goodbye without a signature is better than none
		m.identity.wake()
		return signRetry
	}
	m.step(func(s *core.Core, now time.Time) { s.Signed(now, statement) })
	return signPause
}

func (m *Memberlist) warnIfCertificateEnds() {
	switch id := m.identity; {
	case id == nil:
	case id.expired():
		m.log.Write(logs.CertificateExpired, id.until().Format(time.RFC3339))
	case len(id.Certificate) > 0 && time.Until(id.until()) < logs.CertificateWarning:
		m.log.Write(logs.CertificateEnds, id.until().Format(time.RFC3339))
	}
}
