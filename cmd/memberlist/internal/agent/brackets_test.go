package agent

import (
	"log/slog"
	"strings"
	"testing"
)

func TestBindWithoutBracketsGetsAdvice(t *testing.T) {
	o, conf, err := parseAgent(t, "-plain", "-bind", "::1:7946")
	if err != nil {
		t.Fatal(err)
	}
	o.Config = conf
	a := &Agent{o: o, log: slog.New(slog.DiscardHandler)}
	if err := a.createMember(inbox{}); err == nil || !strings.Contains(err.Error(), "write [::1]:7946") {
		t.Error(err)
	}
}
