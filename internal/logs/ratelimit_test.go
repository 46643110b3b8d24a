package logs

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestNoKindOfEventUsesUpTheRateLimitOfAnother(t *testing.T) {
	for line, values := range map[*Line]func(kind, subject string) []any{
		SerfMember:      func(kind, s string) []any { return []any{kind, s, "10.0.0.1"} },
		SerfKeysChanged: func(kind, s string) []any { return []any{s, kind} },
		Dropped:         func(kind, s string) []any { return []any{s, kind, "error", "advice"} },
		StreamFailed:    func(kind, s string) []any { return []any{s, "error", kind} },
		NotJoined:       func(kind, s string) []any { return []any{s, "error", kind, s} },
		BadMessage:      func(kind, _ string) []any { return []any{kind} },
		Blocked:         func(kind, s string) []any { return []any{kind + " about " + s, time.Second, "Events wait"} },
	} {
		synctest.Test(t, func(t *testing.T) {
			l, w := newTestLogger()
			write := func(kind string, subjects int) {
				for i := range subjects {
					l.Write(line, values(kind, fmt.Sprint("host", i))...)
				}
			}
			write("common", 10*Burst)
			write("rare", 5) // about the same subjects
			if common, rare := strings.Count(w.String(), "common"), strings.Count(w.String(), "rare"); common != Burst || rare != 5 {
				t.Errorf("%s: %d and %d lines, want %d and 5", line.Message, common, rare, Burst)
			}
		})
	}
}

func TestTopicsAreBounded(t *testing.T) {
	r, now, allowed := newRateLimiter(), time.Now(), 0
	for i := range 10 * maxTopics {
		if r.allow(now, BadMessage, []any{fmt.Sprint(i)}) {
			allowed++
		}
	}
	if allowed != maxTopics+Burst {
		t.Errorf("%d lines, want %d", allowed, maxTopics+Burst)
	}
}
