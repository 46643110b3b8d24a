package main

import (
	"os"
	"testing"
)

func TestCommandsWarnWhileTagsAreNotSaved(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		const warning = "warning: the tags are not saved, so a restart may bring older ones back: open later"
		c.start("d1", "-tags-file=later/tags")
		c.check("tags -agent http://d1 -set role=db", exitOK, warning, "role=db")
		c.check("reload -agent http://d1", exitOK, warning, "reloaded")
		if err := os.Mkdir("later", 0o700); err != nil {
			t.Fatal(err)
		}
		c.checkWhole("reload -agent http://d1", exitOK, "reloaded")
	})
}
