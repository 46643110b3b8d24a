package main

import (
	"testing"

	ml "github.com/swimguard/memberlist"
)

func TestGrafanaFieldsDefaultToZero(t *testing.T) {
	for _, c := range []*ml.Config{ml.DefaultLANConfig(), ml.DefaultWANConfig(), ml.DefaultLocalConfig()} {
		configFields(c)
		if c.CompressionAlgorithm != "" || c.PushPullNodes != 0 || c.NodeSelection != nil {
			t.Errorf("CompressionAlgorithm = %q, PushPullNodes = %d, NodeSelection = %v; want zero values", c.CompressionAlgorithm, c.PushPullNodes, c.NodeSelection)
		}
	}
	nodeState()
}
