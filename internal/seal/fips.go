package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"fmt"

	"github.com/swimguard/memberlist/internal/reason"
)

// FIPSOnly says that the process runs with GODEBUG=fips140=only. Go 1.25 tells that only by refusing a cipher.
// Older versions of x/crypto do not refuse XChaCha20-Poly1305, so the users of version 2 must ask here.
var FIPSOnly = func() bool {
	block, err := aes.NewCipher(make([]byte, 16))
	if err == nil {
		_, err = cipher.NewGCM(block)
	}
	return err != nil
}()

// FIPSForbids says why version 2 cannot be used.
const FIPSForbids = "GODEBUG=fips140=only forbids encryption version 2 (XChaCha20-Poly1305)"

// ErrFIPSOnly is the ErrDecrypt for a message in version 2.
var ErrFIPSOnly = fmt.Errorf("%w: %s", reason.ErrDecrypt, FIPSForbids)

// newGCM returns the cipher of versions 0 and 1. With FIPSOnly it makes its own nonces, and puts them before the
// ciphertext, where these versions have them. Otherwise that cipher is not used, because BoringCrypto lacks it and
// because it moves each message once more.
func newGCM(block cipher.Block) (cipher.AEAD, error) {
	if FIPSOnly {
		return cipher.NewGCMWithRandomNonce(block)
	}
	return cipher.NewGCM(block)
}
