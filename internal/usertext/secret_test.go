package usertext

import (
	"encoding/base32"
	"encoding/base64"
	"encoding/hex"
	"math/rand/v2"
	"os"
	"testing"
)

func TestRandomSecretsAreHidden(t *testing.T) {
	const draws = 1000
	token := func(b []byte) string { return base32.StdEncoding.EncodeToString(b)[:26] }
	for name, form := range map[string]struct {
		encode func([]byte) string
		size   int
		most   int // that may be taken for names
	}{
		"token":              {token, 20, 0},
		"hexadecimal":        {hex.EncodeToString, 16, 0},
		"16 bytes":           {base64.StdEncoding.EncodeToString, 16, 0},
		"24 bytes":           {base64.StdEncoding.EncodeToString, 24, 0},
		"32 bytes":           {base64.StdEncoding.EncodeToString, 32, 0},
		"32 bytes for a URL": {base64.URLEncoding.EncodeToString, 32, 0},
		"16 bytes, unpadded": {base64.RawStdEncoding.EncodeToString, 16, draws / 200},
	} {
		random := rand.NewChaCha8([32]byte{})
		var shown []string
		for range draws {
			b := make([]byte, form.size)
			random.Read(b)
			if got := HideSecrets("open " + form.encode(b) + ": no such file"); len(got) > len("open //(hidden): no such file") {
				shown = append(shown, got)
			}
		}
		if len(shown) > form.most {
			t.Errorf("%s: %d of %d are shown, want at most %d: %q", name, len(shown), draws, form.most, shown)
		}
	}
}

func TestNamesAreNoSecrets(t *testing.T) {
	for _, name := range []string{
		"EnableNameConflictResolution", "cluster-authority-prod", "ip-10-0-1-5-EU-west-1a", "MEMBERLIST_KEY_FILE_V2",
		"prod-memberlist-seedEU", "prodMemberlistSeedEU01", "state/memberlistDB/snapshot",
		"state/Frankfurt/node01/identity", `C:\ProgramData\MemberlistTLSCertificatesEU\keys`, "PRODUCTIONWEBSERVERFRANKFURT01.example",
	} {
		if got := HideSecrets(name); got != name || LooksLikeSecret(name) {
			t.Errorf("%s is taken for a secret, and printed as %s", name, got)
		}
	}
}

func TestNewFileInAFolderIsNoSecret(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Mkdir("data", 0o700); err != nil {
		t.Fatal(err)
	}
	if path := "data/memberlist/nodeA/snapshot"; LooksLikeSecret(path) {
		t.Errorf("%s is taken for a secret, want a path", path)
	}
}
