package testkit

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

// verbs lacks %p and %w, because package fmt calls no method of a value that does not fit these verbs.
// go vet reports such calls.
var verbs = strings.Fields("%v %+v %#v %s %q %+q %x %X %#x %d %o %O %b %c %U %t %e %f %g")

// Printed returns v as each verb of package fmt, package json and both handlers of package slog print it.
func Printed(v any) string {
	var b strings.Builder
	for _, verb := range verbs {
		fmt.Fprintf(&b, verb+"\n", v)
	}
	fmt.Fprintln(&b, json.NewEncoder(&b).Encode(v))
	slog.New(slog.NewTextHandler(&b, nil)).Info("", "value", v)
	slog.New(slog.NewJSONHandler(&b, nil)).Info("", "value", v)
	return b.String()
}

// HidesKeys fails the test if text has the first six bytes of a key: raw, in base64, or as a verb prints them.
func HidesKeys(t testing.TB, text string, keys ...[]byte) {
	t.Helper()
	for _, key := range keys {
		forms := []string{base64.StdEncoding.EncodeToString(key[:6]), base64.URLEncoding.EncodeToString(key[:6])}
		for _, verb := range verbs {
			forms = append(forms, strings.Trim(strings.TrimPrefix(fmt.Sprintf(verb, key[:6]), "[]byte"), `[]{}"`))
		}
		for _, form := range forms {
			if i := strings.Index(text, form); i >= 0 {
				t.Errorf("a key is shown as %s, after %q", form, text[max(0, i-100):i])
			}
		}
	}
}
