//go:build go1.26

package nodetest

import (
	"testing"
	"testing/cryptotest"
)

func seedCryptoRand(t *testing.T) { cryptotest.SetGlobalRandom(t, 1) }
