package identity

import (
	"errors"
	"fmt"
	"time"

	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/reason"
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/core"
	"github.com/swimguard/memberlist/internal/wait"
	"github.com/swimguard/memberlist/internal/wire"
)

const (
	// signInterval is the minimum time between two signatures. Each refutation needs a new
	// signature, which all members must check, so their rate is limited.
	signInterval = 50 * time.Millisecond
	signRetry    = time.Second
)

// Wake tells signLoop that the protocol has a statement to sign.
func (id *Identity) Wake() {
	select {
	case id.unsigned <- struct{}{}:
	default:
	}
}

// Introduce signs the first record of this node, and starts signLoop.
func (id *Identity) Introduce(self *swim.Node) error {
	if self.Port == 0 {
		return errors.New("memberlist: a node with an Identity cannot advertise port 0")
	}
	own := wire.Credential{Key: id.public, Certificate: id.certificate}
	first := driver.Get(id.driver, func(s *core.Core) *core.Statement { return s.Introduce(time.Now(), self, own) })
	if err := id.signStatement(first); err != nil {
		return fmt.Errorf("memberlist: Identity.Key cannot sign: %w", err)
	}
	if len(id.certificate) > 0 {
		id.report.Log.Problems().SetExpiry(problem.Expiry{What: problem.Identity, Until: Until(id.certificate), Notice: logs.CertificateWarning})
	}
	id.WarnIfCertificateEnds()
	if id.require && len(id.certificate) > 0 && len(id.authorities) == 0 {
		id.report.Log.Write(logs.NoAuthorities)
	}
	id.life.Work(id.signLoop)
	return nil
}

// signStatement calls the program's signer, and sets s.Signature.
func (id *Identity) signStatement(s *core.Statement) (err error) {
	if !id.life.Call("Identity.Key", "", time.Now(), func() { s.Signature, err = Sign(id.key, s.Bytes(id.label)) }) {
		return reason.ErrShutdown
	}
	return err
}

// signLoop signs the protocol's statements. Introduce starts it as a worker. It ends with the
// node's context, but not before a running call of the signer has returned.
func (id *Identity) signLoop() {
	for {
		select {
		case <-id.life.Context().Done():
			return
		case <-id.unsigned:
			wait.Sleep(id.life.Context(), id.signNext())
		}
	}
}

// signNext signs the pending statement, if any, and returns how long to wait before the next one.
func (id *Identity) signNext() time.Duration {
	statement := driver.Get(id.driver, (*core.Core).Unsigned)
	if statement == nil {
		return 0
	}
	err := id.signStatement(statement)
	if err != nil && !id.life.Closing() {
		id.report.Log.Write(logs.SignerFailed, err)
	}
	if err != nil && !statement.IsLeave { // a leave message without a signature is better than none
		id.Wake()
		return signRetry
	}
	id.driver.Step(func(s *core.Core, now time.Time) { s.Signed(now, statement) })
	return signInterval
}
