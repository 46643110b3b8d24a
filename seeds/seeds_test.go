package seeds

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"unicode/utf16"
)

func fakeDNS(t *testing.T) {
	host, srv := lookupHost, lookupSRV
	t.Cleanup(func() { lookupHost, lookupSRV = host, srv })
	lookupHost = func(_ context.Context, name string) ([]string, error) {
		if name != "web" {
			return nil, errors.New("no such host")
		}
		return []string{"10.0.0.1", "fd00::1"}, nil
	}
	lookupSRV = func(_ context.Context, name string) ([]*net.SRV, error) {
		if name == "_off" {
			return []*net.SRV{{Target: "."}}, nil
		}
		return []*net.SRV{{Target: "a.example.", Port: 1}, {Target: "b.example.", Port: 2}}, nil
	}
}

func answer(t *testing.T, source Source) string {
	found, err := source(t.Context())
	if err != nil {
		return fmt.Sprint(found, " ", err)
	}
	return fmt.Sprint(found)
}

func TestSources(t *testing.T) {
	fakeDNS(t)
	t.Chdir(t.TempDir())
	if err := os.WriteFile("my seeds", []byte("c:3"), 0o600); err != nil {
		t.Fatal(err)
	}
	parse := func(values ...string) Source {
		source, err := Parse(values...)
		if err != nil {
			return func(context.Context) ([]string, error) { return nil, err }
		}
		return source
	}
	for _, test := range []struct {
		source Source
		want   string
	}{
		{DNS("web"), "[10.0.0.1 fd00::1]"},
		{DNS("web:80"), "[10.0.0.1:80 [fd00::1]:80]"},
		{SRV("_on"), "[a.example.:1 b.example.:2]"},
		{SRV("_off"), "[] srv:_off has no address"},
		{All(DNS("web"), DNS("db"), DNS("web")), "[10.0.0.1 fd00::1] no such host"},
		{parse(), "[]"},
		{parse("a:1, srv:_on,,", "file:my seeds", "n/[::1]:2 a:1"), "[a:1 a.example.:1 b.example.:2 c:3 n/[::1]:2]"},
		{parse("a:1 srv:_on b:2 file:my seeds"), "[a:1 a.example.:1 b.example.:2 b:2 c:3]"},
		{parse("srv:_on a:1"), "[a.example.:1 b.example.:2 a:1]"},
		{parse("\ufeff'a:1';b:2 # two\r\nfile:my seeds\r\nd:4\r"), "[a:1 b:2 c:3 d:4]"},
		{parse(`["file:my seeds", "a:1"]`, `file:"my seeds", b:2`), "[c:3 a:1 b:2]"},
		{parse("[10.0.0.1]:1,[::1]:2", "[a]:3", "[[::1]:4]"), "[[10.0.0.1]:1 [::1]:2 [a]:3 [::1]:4]"},
		{parse("$SEED"), `[] "$SEED": '$' cannot be part of host[:port]`},
		{parse("http://a:1"), `[] "http://a:1": write host[:port], not a URL; # begins a comment`},
		{parse("file:"), `[] "file:" needs a name or a path behind it`},
		{parse("/etc/seeds"), `[] "/etc/seeds" is no address; for a file of addresses write file:/etc/seeds`},
		{parse("srv:7946,file:1"), "[srv:7946 file:1]"},
		{parse("a,b:x"), `[] "b:x": invalid port "x": must be 0 to 65535`},
	} {
		if got := answer(t, test.source); got != test.want {
			t.Errorf("got %s, want %s", got, test.want)
		}
	}
}

func inUTF16(text string, low int) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		pair := make([]byte, 2)
		pair[low], pair[1-low] = byte(unit), byte(unit>>8)
		b = append(b, pair...)
	}
	return string(b)
}

func TestFile(t *testing.T) {
	t.Chdir(t.TempDir())
	const clean, all = "# Zürich\na:1 # one\n\n\tweb/10.0.0.2  [fe80::1%eth0]:3\n", "[a:1 web/10.0.0.2 [fe80::1%eth0]:3]"
	windows := "\ufeff" + strings.ReplaceAll(clean, "\n", "\r\n")
	for _, test := range []struct{ text, want string }{
		{clean, all},
		{windows, all},
		{strings.ReplaceAll(clean, "\n", "\r"), all},
		{strings.ReplaceAll(clean, "ü", "\xfc"), all},
		{inUTF16(windows, 0), all},
		{inUTF16(windows, 1), all},
		{inUTF16(clean, 0), "[] f: the file is no text, or is in UTF-32, only partly in UTF-16, or in UTF-16 without a byte order mark; save it as UTF-8"},
		{"\ufeffa\n\ufeffb\n", "[a b]"},
		{"a:1,b:1, c x,y/d", "[a:1 b:1 c x,y/d]"},
		{"a\r\n\"b\r\nc:x\r\nd", `[a d] f, line 2: "\"b" is no address: '"' cannot be part of host[:port]`},
		{"a:1,n/b:1;'c'#d", "[a:1 n/b:1 c]"},
		{`["a:1", "[::1]:2"]`, "[a:1 [::1]:2]"},
		{"---\n- a:1 // one\n; b:1\n- [::1]:2", "[a:1 [::1]:2]"},
		{strings.Repeat("a\n", maxAddresses+1), "[] f has more than 65536 addresses"},
		{"# a\n", "[] file:f has no address"},
		{strings.Repeat("a\n", 1<<19) + "b", "[] f is larger than 1048576 bytes"},
	} {
		if err := os.WriteFile("f", []byte(test.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := answer(t, File("f")); got != test.want {
			t.Errorf("%.80q: got %s, want %s", test.text, got, test.want)
		}
	}
	if _, err := File("none")(t.Context()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("a file that does not exist: %v", err)
	}
}
