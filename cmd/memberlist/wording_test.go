package main

import (
	"os"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/serfcli"
	"github.com/swimguard/memberlist/status"
)

// printedBy returns what a command prints on both outputs, if the agent lists these members.
func printedBy(command string, members ...status.Member) string {
	var out strings.Builder
	answers := fixedAnswers{"/v1/members": members}
	std := streams{out: &out, err: &out, transport: answers}
	if words := strings.Fields(command); words[0] == "serf" {
		serfcli.Run(words[1:], &out, &out, func(args []string) int { return serfAgent(args, std) })
	} else {
		run(words, std)
	}
	return out.String()
}

func TestUsageErrorsNameTheRightFlag(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("a.json", []byte(`{"seeds": ["a"]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for command, want := range map[string]string{
		"tags role=web":        "use -set KEY=VALUE",
		"tags -tag role=web":   "use -set",
		"tags -remove role":    "use -delete",
		"members failed":       "-state",
		"members -url a":       "use -agent",
		"members -seeds a":     "unknown flag -seeds\n",
		"query q -node a":      "use -member",
		"simulate -nodes 5":    "use -n",
		"debug -output a":      "use -o",
		"agent -seeds a":       "use -join",
		"agent -addr a":        "use -bind",
		"agent -cluster a":     "use -label",
		"agent -verbose":       "use -log",
		"agent -config a.json": `use "join"`,
	} {
		if got := printedBy(command); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q in it", command, got, want)
		}
	}
	t.Setenv("MEMBERLIST_SEEDS", "a")
	if got := printedBy("agent -print-config"); !strings.Contains(got, "use MEMBERLIST_JOIN") {
		t.Errorf("MEMBERLIST_SEEDS: got %q", got)
	}
}

func TestTypingMistakesShowNoKey(t *testing.T) {
	const key = "kZ3+Xq9LmT0vB7wYc/2HdR8sNf5JgA1uEo6PiV4yCbQ="
	check := func(command string) {
		t.Helper()
		got := printedBy(strings.NewReplacer("KEY", key, "UNPADDED", key[:32]).Replace(command))
		if got == "" || strings.Contains(got, key[4:16]) {
			t.Errorf("%s: got %q", command, got)
		}
	}
	check("-key=KEY agent")
	check("agent -key:UNPADDED")
	check("agent -print-config -key-file KEY,KEY")
	check("serf -encrypt=KEY agent")
	check("serf agent -config-file encrypt_key:KEY")
	t.Setenv("MEMBERLIST_CONFIG", `{"key": "`+key+`"}`)
	check("agent -print-config")
}

func TestInfoNamesSuspects(t *testing.T) {
	members := []status.Member{
		{Name: "a", State: "alive"},
		{Name: "b", State: "suspect"},
		{Name: "c", State: "failed"},
	}
	for _, tt := range []struct {
		command string
		members []status.Member
		want    string
	}{
		{"info", members, "suspect   1 other member: b\nfailed    1 other member: c\n"},
		{"info", members[:1], "member\nview"},
		{"info -json", members, `"suspect":["b"]`},
		{"info -json", members, `"failed":["c"]`},
		{"info -json", members[:1], `"suspect":[]`},
	} {
		got := printedBy(tt.command+" -agent http://a", tt.members...)
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q in it", tt.command, got, tt.want)
		}
	}
}
