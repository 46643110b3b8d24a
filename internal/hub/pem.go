package hub

import (
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"regexp"
	"strings"

	"github.com/swimguard/memberlist/internal/usertext"
)

// readCertificates returns the certificates of a file as PEM. It fails unless all are valid.
func readCertificates(path string) (certs []byte, err error) {
	blocks, err := readPEM(path)
	if err != nil {
		return nil, err
	}
	for i, block := range blocks {
		if block.Type == "TRUSTED CERTIFICATE" {
			return nil, fmt.Errorf("%s has a TRUSTED CERTIFICATE in PEM block %d; convert that block with openssl x509", path, i+1)
		}
		if block.Type != "CERTIFICATE" {
			continue
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			return nil, fmt.Errorf("%s, PEM block %d: %w", path, i+1, err)
		}
		block.Headers = nil // x509.CertPool skips blocks that have headers
		certs = append(certs, pem.EncodeToMemory(block)...)
	}
	if certs == nil {
		return nil, fmt.Errorf("%s has no PEM block of the type CERTIFICATE", path)
	}
	return certs, nil
}

// readKey returns the first private key of a file as PEM.
func readKey(path string) ([]byte, error) {
	blocks, err := readPEM(path)
	if err != nil {
		return nil, err
	}
	for _, block := range blocks {
		if block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "" {
			return nil, fmt.Errorf("%s has an encrypted key; decrypt it with openssl pkey", path)
		}
		if strings.HasSuffix(block.Type, "PRIVATE KEY") {
			return pem.EncodeToMemory(block), nil
		}
	}
	return nil, fmt.Errorf("%s has no PEM block of the type PRIVATE KEY", path)
}

// beginLine matches the first line of a PEM block, also if the file ends within that line.
var beginLine = regexp.MustCompile(`(?m)^-----B|^-{1,5}\z`)

// joinedBlocks matches the point where cat has joined two PEM files and the first lacks a final
// newline. Vault writes such files.
var joinedBlocks = regexp.MustCompile(`(-----END [A-Z0-9 ]+-----)(-----BEGIN )`)

// readPEM returns the PEM blocks of a file, and fails if one is damaged. Package pem would skip
// that block silently, so half a bundle would look complete.
func readPEM(path string) (blocks []*pem.Block, err error) {
	data, err := usertext.ReadBytes(path)
	if err != nil {
		return nil, err
	}
	if isDER(data) {
		return nil, fmt.Errorf("%s is in the binary format DER or PKCS #12; convert it to PEM with openssl", path)
	}
	text, err := usertext.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	text = joinedBlocks.ReplaceAllString(text, "$1\n$2")
	data = []byte(strings.Join(usertext.Lines(text), "\n")) // removes indentation
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block)
	}
	if len(blocks) != len(beginLine.FindAll(data, -1)) {
		return nil, fmt.Errorf("%s has a PEM block that is cut off or damaged", path)
	}
	return blocks, nil
}

func isDER(data []byte) bool {
	_, err := asn1.Unmarshal(data, new([]asn1.RawValue))
	return err == nil
}
