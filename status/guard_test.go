package status

import (
	"net/http"
	"testing"
)

func TestEmptyTokenAuthorizesNobody(t *testing.T) {
	if new(Server).hasToken(&http.Request{Header: http.Header{"Authorization": {"Bearer "}}}) {
		t.Error("accepted")
	}
}
