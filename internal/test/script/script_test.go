package script

import "testing"

func TestMarkupAloneIsEmpty(t *testing.T) {
	const head = "| name | value |\n|---|--:|\n"
	for text, want := range map[string]bool{
		"":                   true,
		" \n":                true,
		"```go\n```\n":       true,
		"```text\n\n```\n":   true,
		head:                 true,
		"text\n":             false,
		"```go\nf()\n```\n":  false,
		head + "| a | 1 |\n": false,
	} {
		if got := isEmpty(text); got != want {
			t.Errorf("isEmpty(%q) = %v, want %v", text, got, want)
		}
	}
}
