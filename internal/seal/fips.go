package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"fmt"

	"github.com/swimguard/memberlist/internal/reason"
)

// FIPSOnly is true if the process runs with GODEBUG=fips140=only. In Go 1.25 the only way to find
// out is to see whether a cipher is refused. Older versions of x/crypto do not refuse
// XChaCha20-Poly1305, so code that uses version 2 must check FIPSOnly itself.
var FIPSOnly = func() bool {
	block, err := aes.NewCipher(make([]byte, 16))
	if err == nil {
		_, err = cipher.NewGCM(block)
	}
	return err != nil
}()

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
