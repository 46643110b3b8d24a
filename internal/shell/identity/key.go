package identity

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"github.com/swimguard/memberlist/internal/wire"
)

// PublicKeyOf returns nil unless key is an Ed25519 key.
func PublicKeyOf(key crypto.Signer) ed25519.PublicKey {
	if private, ok := key.(ed25519.PrivateKey); key == nil || ok && len(private) != ed25519.PrivateKeySize {
		return nil
	}
	if public, _ := key.Public().(ed25519.PublicKey); len(public) == ed25519.PublicKeySize {
		return public
	}
	return nil
}

// Until returns when a certificate ends.
func Until(certificate []byte) time.Time {
	return time.Unix(wire.Credential{Certificate: certificate}.Until(), 0).UTC()
}

// Sign signs a statement. It checks the signature, because the program's signer may return a wrong one.
func Sign(key crypto.Signer, statement []byte) ([]byte, error) {
	signature, err := key.Sign(rand.Reader, statement, crypto.Hash(0))
	if err != nil {
		return nil, err
	}
	if public := PublicKeyOf(key); public == nil || !ed25519.Verify(public, statement, signature) {
		return nil, errors.New("the signature does not fit the public key")
	}
	return signature, nil
}

// Certified reports whether one of the authorities has signed the certificate in c, for that label and name.
func Certified(authorities []ed25519.PublicKey, label, name []byte, c wire.Credential) bool {
	statement := wire.MemberStatement(label, name, c.Key, uint32(c.Until()))
	return slices.ContainsFunc(authorities, func(authority ed25519.PublicKey) bool {
		return ed25519.Verify(authority, statement, c.Certificate[wire.CertificateLen-wire.SignatureLen:])
	})
}
