package memberlist

import (
	"cmp"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/swimguard/memberlist/internal/keyfile"
)

// IdentityFile returns an Identity with the key in a file. If there is no such file, it makes one with a new
// key, which only the owner may read. The file is in the PEM form of "openssl genpkey -algorithm ed25519". It
// can hold the key of an authority too. On Windows a new file has the access list of its folder.
func IdentityFile(path string) (*Identity, error) {
	text, err := keyfile.ReadText(path)
	if err != nil && keyfile.LooksLikeKey(path) {
		return nil, errors.New("memberlist: the path of the identity file looks like a key; put the key into a file")
	}
	if errors.Is(err, fs.ErrNotExist) {
		if err := createIdentityFile(path); err != nil {
			return nil, fmt.Errorf("memberlist: identity file %s is missing, and cannot be made in %s: %w", path, filepath.Dir(path), cmp.Or(errors.Unwrap(err), err))
		}
		text, err = keyfile.ReadText(path)
	}
	if err != nil {
		return nil, fmt.Errorf("memberlist: identity file: %w", err)
	}
	if block, _ := pem.Decode(text); block != nil {
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := key.(ed25519.PrivateKey); ok {
			return &Identity{Key: key}, nil
		}
	}
	return nil, fmt.Errorf("memberlist: identity file %s holds no Ed25519 private key in PEM form; check the path, or restore the file", path)
}

// createIdentityFile writes a temporary file, and then links it to path. So a crash leaves no
// incomplete file, and two processes that start together read the same key.
func createIdentityFile(path string) error {
	_, key, err := ed25519.GenerateKey(nil)
	if err != nil {
		return err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*") // with mode 0600
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(pem.Encode(f, &pem.Block{Type: "PRIVATE KEY", Bytes: der}), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Link(f.Name(), path); err == nil || errors.Is(err, fs.ErrExist) {
		return nil
	}
	return os.Rename(f.Name(), path) // the file system has no links
}
