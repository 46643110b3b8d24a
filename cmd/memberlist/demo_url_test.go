//go:build unix

package main

import (
	"net/http"
	"strings"
	"testing"
)

func TestPageDemoPrintsAWorkingURLIntoAPipe(t *testing.T) {
	url := captures(t, `(http://\S+)`, startPiped(t, "demo -page").until("http://"))[0]
	base, token, _ := strings.Cut(url, "#token=")
	for _, path := range []string{"v1/members", "v1/faults"} {
		r, err := http.NewRequestWithContext(t.Context(), "GET", base+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Authorization", "Bearer "+token)
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		if answer.StatusCode != http.StatusOK {
			t.Errorf("%s with the token of %s: %s, want 200 OK", path, url, answer.Status)
		}
	}
}
