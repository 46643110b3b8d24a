package agent

import (
	"log/slog"
	"strings"
	"testing"
	"time"
)

func TestEventsSetsTheFormOfTheEventsButNotOfTheLog(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		open("a", "-events text").shows("started   a  10.0.0.1:7946")
		b := open("b", "-events json -log info -join "+firstAgent)
		if screen := b.text(); !strings.Contains(screen, "level=INFO msg=joined") {
			t.Errorf("the log is not text:\n%s", screen)
		}
		b.shows(`"event":"started","name":"b","addr":"10.0.0.2:7946","protection":"encryption off; identities off"}`, `"event":"joined","name":"a"`)
	})
	if _, _, err := parseAgent(t, "-events", "xml"); err == nil || !strings.Contains(err.Error(), "must be text or json") {
		t.Errorf("-events xml: %v", err)
	}
}

func TestAgentTakesLevelsWithAnOffsetAndAnyPositiveTime(t *testing.T) {
	o, c, err := parseAgent(t, "-log", "INFO+2", "-leave-timeout", "1us", "-reclaim", "999999h")
	if err != nil {
		t.Fatal(err)
	}
	if o.level != slog.LevelInfo+2 || o.leaveTimeout != time.Microsecond || c.DeadNodeReclaimTime != 999999*time.Hour {
		t.Errorf("level %v, leave timeout %v, reclaim %v", o.level, o.leaveTimeout, c.DeadNodeReclaimTime)
	}
}
