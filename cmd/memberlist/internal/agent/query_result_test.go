package agent

import (
	"testing"
	"time"
)

func TestMembersWithoutAnAnswerAreSorted(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		asker := open("d", "-stdin")
		for _, name := range []string{"c", "a", "b"} {
			open(name, "-join "+firstAgent)
		}
		asker.enter("query lunch")
		time.Sleep(typingTimeout)
		asker.shows("no answer from a,b,c,d\n")
	})
}
