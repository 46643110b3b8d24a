package kubernetes

import (
	"os"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Only a real cluster shows what these settings do, and CI has none.
func TestManifestsKeepTheSettingsThatAClusterNeeds(t *testing.T) {
	testkit.NeedsCheckout(t, "../../..")
	const (
		agent      = "deploy/kubernetes.yaml"
		cache      = "examples/cache/kubernetes.yaml"
		deployment = "deploy/kubernetes-view.yml"
		stateful   = "deploy/kubernetes-view-statefulset.yml"
	)
	for _, c := range []struct {
		setting, otherwise string
		files              []string
	}{
		{"preStop:", "a rollout fails requests", []string{cache}},
		{"minReadySeconds:", "old pods leave before new ones have joined", []string{cache, deployment, stateful}},
		{"tcpSocket: {port: 7946}", "a pod counts as ready before its program has started", []string{deployment, stateful}},
		{"successThreshold:", "before Kubernetes 1.34 the next pod leaves before this one has joined", []string{stateful}},
		{"DoNotSchedule", "two voters may share a node", []string{deployment, stateful}},
		{"matchLabelKeys: [pod-template-hash]", "a rollout may put two voters on a node", []string{deployment}},
		{"mountPath: /var/lib/worker", "the program cannot keep its vote", []string{deployment, stateful}},
		{"defaultMode: 0440", "all users can read the key", []string{agent, cache, deployment, stateful}},
		{"fsGroup:", "the program cannot read the key", []string{agent, cache, deployment, stateful}},
	} {
		for _, file := range c.files {
			text, err := os.ReadFile("../../../" + file)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(string(text), c.setting) {
				t.Errorf("%s lacks %q, so %s", file, c.setting, c.otherwise)
			}
		}
	}
}
