package heal

import (
	"fmt"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/swim"
	"github.com/swimguard/memberlist/internal/swim/table"
)

func TestLeaversAreBounded(t *testing.T) {
	p, members, now := swim.LAN(), new(table.Table), time.Unix(1_800_000_000, 0)
	h := New(&p, members, nil)
	leave := func(name string) *table.Member {
		m := members.Insert(&swim.Record{Node: swim.Node{Name: name, State: swim.Left}}, 1, now)
		h.RecordLeaver(now, m)
		return m
	}
	leave("rebooting")
	for i := range 2 * maxLeavers {
		m := leave(fmt.Sprint("restarted", i))
		members.Set(m, &swim.Record{Node: swim.Node{Name: m.Name(), State: swim.Alive}}, now)
	}
	if got := h.Left(now); fmt.Sprint(got) != "[rebooting]" {
		t.Errorf("after a rolling restart: %v", got)
	}
	for i := range maxLeavers {
		leave(fmt.Sprint("gone", i))
	}
	if got := h.Left(now.Add(leaverTime - 1)); len(got) != maxLeavers || got[0] != "gone0" {
		t.Errorf("beyond the limit: %v", got)
	}
	if got := h.Left(now.Add(leaverTime)); got != nil {
		t.Errorf("a day later: %v", got)
	}
}

func TestLatestLeaveCounts(t *testing.T) {
	h, now := loneSearch()
	m := h.join(now, "b", 2)
	h.table.Set(m, &swim.Record{Node: swim.Node{Name: "b", State: swim.Left}}, now)
	h.RecordLeaver(now.Add(-time.Hour), m)
	h.RecordLeaver(now, m)
	if at := h.GoneAt("b"); !at.Equal(now) || len(h.Left(now)) != 1 {
		t.Errorf("%q, at %v", h.Left(now), at)
	}
}
