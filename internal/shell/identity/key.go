package identity

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/usertext"
	"github.com/swimguard/memberlist/internal/wire"
)

// PublicKeyOf returns the public half of key, or nil if key is not an Ed25519 key.
func PublicKeyOf(key crypto.Signer) ed25519.PublicKey {
	private, ok := key.(ed25519.PrivateKey)
	wrongSize := ok && len(private) != ed25519.PrivateKeySize // Public may panic then
	if key == nil || wrongSize {
		return nil
	}
	if public, _ := key.Public().(ed25519.PublicKey); len(public) == ed25519.PublicKeySize {
		return public
	}
	return nil
}

// ParseKey returns the first Ed25519 private key among the PEM blocks in text. If there is none,
// the error says what text contains instead and what to do. The error never quotes text.
func ParseKey(text string) (ed25519.PrivateKey, error) {
	const makeOne = `name a file that does not exist yet, or make one with "openssl genpkey -algorithm ed25519"`
	otherAlgorithm := false
	for block, rest := pem.Decode([]byte(strings.Join(usertext.Lines(usertext.Value(text)), "\n"))); block != nil; block, rest = pem.Decode(rest) {
		key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := key.(ed25519.PrivateKey); ok {
			return key, nil
		}
		isOtherKey := err == nil || block.Type == "RSA PRIVATE KEY" || block.Type == "EC PRIVATE KEY"
		otherAlgorithm = otherAlgorithm || isOtherKey
	}
	switch has := func(kind string) bool { return strings.Contains(text, "-----BEGIN "+kind) }; {
	case has("OPENSSH"), strings.HasPrefix(text, "ssh-"):
		return nil, errors.New("the format of ssh-keygen is not supported: " + makeOne)
	case has("ENCRYPTED"):
		return nil, errors.New(`its key has a passphrase: remove that with "openssl pkey"`)
	case otherAlgorithm:
		return nil, errors.New("its key is for another algorithm: " + makeOne)
	case !has("PRIVATE") && (has("CERTIFICATE") || has("PUBLIC")):
		return nil, errors.New("it has only a certificate or a public key: name the file with the private key")
	}
	return nil, errors.New("check the path, or restore the file")
}

// Until returns when a certificate expires.
func Until(certificate []byte) time.Time {
	return time.Unix(wire.Credential{Certificate: certificate}.Until(), 0).UTC()
}

// Sign signs a statement. It checks the signature, because the program's signer may return a wrong
// one.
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

// Certified reports whether one of the authorities has signed the certificate in c, for the given
// cluster label and member name.
func Certified(authorities []ed25519.PublicKey, label, name []byte, c wire.Credential) bool {
	statement := wire.MemberStatement(label, name, c.Key, uint32(c.Until()))
	return slices.ContainsFunc(authorities, func(authority ed25519.PublicKey) bool {
		return ed25519.Verify(authority, statement, c.Certificate[wire.CertificateLen-wire.SignatureLen:])
	})
}
