package seal

import (
	"crypto/cipher"
	"crypto/fips140"
	"fmt"

	"github.com/swimguard/memberlist/internal/reason"
)

// FIPSOnly is true if the process runs with GODEBUG=fips140=only.
var FIPSOnly = fips140.Enforced()

// FIPSForbids says why version 2 cannot be used.
const FIPSForbids = "GODEBUG=fips140=only forbids encryption version 2 (XChaCha20-Poly1305)"

// ErrFIPSOnly is the ErrDecrypt for a version 2 message that arrives while FIPSOnly is true.
var ErrFIPSOnly = fmt.Errorf("%w: %s", reason.ErrDecrypt, FIPSForbids)

// newGCM returns the cipher for versions 0 and 1. With FIPSOnly, the cipher generates its own nonce
// and puts it before the ciphertext, which matches the format of these versions. That variant is
// used only then, because BoringCrypto lacks it and it costs an extra copy of each message.
func newGCM(block cipher.Block) (cipher.AEAD, error) {
	if FIPSOnly {
		return cipher.NewGCMWithRandomNonce(block)
	}
	return cipher.NewGCM(block)
}
