//go:build !go1.26

package nodetest

import "testing"

// seedCryptoRand does nothing, because Go 1.25 lacks testing/cryptotest. Fuzz with a newer Go, so that failures repeat.
func seedCryptoRand(*testing.T) {}
