package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestMapOfUntaggedAgentsWithLongNames(t *testing.T) {
	name := func(i int) string { return fmt.Sprintf("gke-production-default-pool-3f8a91c2-x%dqz", i) }
	t.Setenv("MEMBERLIST_AGENT", "http://first")
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, time.Millisecond)
		for i := range 5 {
			c.startWithoutKeys(name(i), "-join=10.0.0.1")
		}
		c.listeners["first"] = c.listeners[name(0)]
		time.Sleep(time.Minute)
		c.Partition([]string{name(2)}, []string{name(4)})
		time.Sleep(2 * time.Minute)

		table, _, _ := strings.Cut(c.check("map", exitNo, name(2), name(4)), "found:")
		for _, row := range []string{`from.to +1 +2 +3 +4 +5`, `1 gke\S+…x0qz +– +\S+ms +x +\S+ms +x`, `3 gke\S+…x2qz( +x){5}`, `x no answer`} {
			if !regexp.MustCompile(`(?m)^` + row + `$`).MatchString(table) {
				t.Errorf("no line is like %s:\n%s", row, table)
			}
		}
		for line := range strings.Lines(table) {
			if len([]rune(line)) > lineWidth {
				t.Errorf("too long: %s", line)
			}
		}
		c.check("map -by group", exitNo, "10.0.0.x", "(2 of 5 failed)")
		c.check("map -json", exitNo, `"places":[{"group":"10.0.0.x"}],"members":[5],"failed":[2]`)
	})
}
