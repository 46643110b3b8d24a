package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/status"
)

type fixedExplanation struct{ answer status.Explanation }

func (f fixedExplanation) RoundTrip(*http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	err := json.NewEncoder(w).Encode(f.answer)
	return w.Result(), err
}

func TestExplainSaysThatALossyMemberIsHidden(t *testing.T) {
	for _, percent := range []int{0, 80} {
		var agent fixedExplanation
		agent.answer.LossPercent = percent
		var out strings.Builder
		exit := run(strings.Fields("explain -agent http://a b"), streams{out: &out, err: &out, transport: agent})
		if exit != 0 || strings.Contains(out.String(), "hidden until it has recovered") != (percent > 0) {
			t.Errorf("%d %% loss: status %d, %q", percent, exit, &out)
		}
	}
}
