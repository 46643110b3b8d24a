package scenario

import (
	"testing"
	"time"
)

func TestCalmSince(t *testing.T) {
	l := Language{Verbs: map[string]int{"pause": 1, "cut": 2, "loss": 0, "meta": 1}}
	c, err := l.Parse("cluster nodes=4 ends=1m\n10s pause n0 for=5s\n20s cut n1 n2 for=30s\n50s loss for=20s\n5s meta n3")
	if err != nil {
		t.Fatal(err)
	}
	harmless := func(f *Fault) bool { return f.Verb == "meta" }
	for _, tt := range []struct {
		now, want time.Duration
		nodes     []int
	}{
		{9 * time.Second, 0, []int{0}},
		{12 * time.Second, 12 * time.Second, []int{0, 3}},
		{30 * time.Second, 15 * time.Second, []int{0, 3}},
		{30 * time.Second, 30 * time.Second, []int{0, 2}},
		{49 * time.Second, 0, []int{3}},
		{55 * time.Second, 55 * time.Second, []int{3}},
		{2 * time.Minute, time.Minute, []int{3}}, // Ends ends all faults
	} {
		if got := c.CalmSince(tt.now, harmless, tt.nodes...); got != tt.want {
			t.Errorf("at %v nodes %v are calm since %v, want %v", tt.now, tt.nodes, got, tt.want)
		}
	}
}
