package display

import (
	"strings"
	"testing"
)

func TestTableAlignsAndEscapes(t *testing.T) {
	var b strings.Builder
	Table(&b, [][]string{{"A", "B", "C"}, {"–", "\x1b\n", ""}, {"\u202e", "a long last cell"}})
	const want = `A       B       C
–       \x1b\n
\u202e  a long last cell
`
	if b.String() != want {
		t.Errorf("got:\n%s", &b)
	}
}

func TestNearest(t *testing.T) {
	for word, want := range map[string]string{"nmae": "name", "keyfile": "key-file", "keys": "key", "": "map"} {
		if got := Nearest(word, []string{"map", "key", "key-file", "name"}); got != want {
			t.Errorf("%q: got %q, want %q", word, got, want)
		}
	}
}

func TestSize(t *testing.T) {
	for in, want := range map[float64]string{0: "0 B", 353.4: "353 B", 999.6: "1.0 KB", 9960: "10 KB", 13e6: "13 MB", 2e12: "2000 GB"} {
		if got := Size(in); got != want {
			t.Errorf("%v: %s, want %s", in, got, want)
		}
	}
}
