package main

import (
	"net/http"
	"testing"
	"time"

	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/status"
)

// pathRounds is an agent that answers each request with the next path.
type pathRounds []status.Path

func (p *pathRounds) RoundTrip(r *http.Request) (*http.Response, error) {
	next := (*p)[0]
	*p = (*p)[1:]
	return fixedAnswers{r.URL.Path: next}.RoundTrip(r)
}

func TestRoundWithoutAnswerDoesNotLowerTheRTT(t *testing.T) {
	rounds := pathRounds{{Answered: 1, RTT: 5}, {Lost: 1}, {Answered: 1, RTT: 3}}
	c := client{streams: streams{transport: &rounds}, agent: "http://a", timeout: time.Hour}
	if got, err := c.measure("", len(rounds)); err != nil || got.RTT != 3 || got.Lost != 1 {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestLinkThatWasDownShowsNoLossFigure(t *testing.T) {
	const lossColumn = 5
	if got := pastRow("a", "b", &linkmap.Cell{Samples: 5, Unanswered: 1})[lossColumn]; got != noValue {
		t.Errorf("the loss is %q, want %q", got, noValue)
	}
}
