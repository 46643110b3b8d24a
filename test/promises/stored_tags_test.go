package promises

import (
	"encoding/json"
	"maps"
	"testing"
)

// taggedAgent has configured tags too, so that the agent needs both tags.json and tags.json.base.
var taggedAgent = []string{"-tags-file", "tags.json", "-tag", "zone=z1", "-tag", "role=web", "-tag", "canary=yes"}

func writeTags(t *testing.T, release *tree, dir string, c *content) {
	a := release.start(t, dir, "a", taggedAgent...)
	a.call(t, "POST /v1/agent/tags", `{"set": {"role": "db", "note": "a \"ü\" = b"}, "delete": ["canary"]}`)
	a.leave(t)
	c.Tags = map[string]string{"zone": "z1", "role": "db", "note": `a "ü" = b`}
}

func openTags(t *testing.T, tr *tree, dir string, c content) {
	var got map[string]string
	must(t, json.Unmarshal([]byte(tr.start(t, dir, "a", taggedAgent...).call(t, "POST /v1/agent/tags", "{}")), &got))
	if len(got) == 0 || !maps.Equal(got, c.Tags) {
		t.Errorf("the tags are %q, want %q", got, c.Tags)
	}
}
