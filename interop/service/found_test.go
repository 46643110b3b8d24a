package service

import (
	"log/slog"
	"testing"
)

// These are shrunk days that have violated a guarantee.
func TestFoundDays(t *testing.T) {
	for name, text := range map[string]string{
		"a lossy member suspects one that sends no UDP": `cluster nodes=5 seed=1 ends=3m lease=10s
			5s udp n1 share=1 for=3m out
			26s lossy n4 share=0.7 for=150s`,
		"a lossy member suspects one that receives no UDP": `cluster nodes=5 seed=1 ends=3m lease=10s
			5s udp n1 share=1 for=3m in
			26s lossy n4 share=0.7 for=150s`,
		"a member that loses only UDP becomes slow": `cluster nodes=12 seed=82 ends=2m seeds=list
			10s udp n1 share=0.7 for=2m out
			22s delay n1 by=318ms for=100s`,
		"new members form a cluster of their own around a restarted seed": `cluster nodes=13 seed=4000166 ends=3m lease=10s messages=serf seeds=first state=dir timing=wan
			11.139s lossy n2 share=0.5 for=20.324s in
			1m6.818s scale n3 n4 n11 n10 n0 n7 n8 n9 n2 for=3.494s
			1m17.536s lossy n8 share=0.7 for=1m42.464s in`,
	} {
		t.Run(name, func(t *testing.T) {
			day, err := parse(text)
			if err != nil {
				t.Fatal(err)
			}
			for rule, text := range inBubble(t, day, slog.DiscardHandler).violations {
				t.Errorf("%s: %s", rule, text)
			}
		})
	}
}
