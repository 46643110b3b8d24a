package main

import (
	"flag"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/status"
)

// completionScripts get candidates from "memberlist completion -- WORDS", and offer file names if
// there are none.
var completionScripts = map[string]string{
	"bash": `_memberlist() {
	local words
	read -ra words <<<"${COMP_LINE:0:COMP_POINT}"
	[[ ${COMP_LINE:COMP_POINT-1:1} == ' ' ]] && words+=('')
	COMPREPLY=($("$1" completion -- "${words[@]:1}" 2>/dev/null))
}
complete -o default -F _memberlist memberlist
`,
	"zsh": `_memberlist() {
	local -a found=($($words[1] completion -- "${(@)words[2,CURRENT]}" 2>/dev/null))
	compadd -a found || _files
}
compdef _memberlist memberlist
`,
	"fish": `function __memberlist
	set -l words (commandline -opc)
	set -l last (commandline -ct)
	$words[1] completion -- $words[2..] "$last" 2>/dev/null | string match '*'; or __fish_complete_path "$last"
end
complete -c memberlist -f -a '(__memberlist)'
`,
}

func completionSubcommand() subcommand {
	return subcommand{
		name: "completion", summary: "print the completion script for bash, zsh or fish", args: "bash|zsh|fish", least: 1, most: math.MaxInt, noJSON: true,
		help: `Prints a script that completes subcommands, flags and the names of members.

  eval "$(memberlist completion bash)"   in ~/.bashrc
  eval "$(memberlist completion zsh)"    in ~/.zshrc, after compinit
  memberlist completion fish | source    in ~/.config/fish/config.fish`,
		define: func(*flag.FlagSet) action { return complete },
	}
}

// shellSafe matches the words that are safe to offer as completions. Member names come from the
// network, and bash inserts them without quotes.
var shellSafe = regexp.MustCompile(`^[\w.@+/-]+$`)

func complete(c *client, args []string) error {
	if last := len(args) - 1; c.words[0] == "--" {
		for _, word := range candidates(args[:last], args[last], c.streams) {
			if strings.HasPrefix(word, args[last]) && shellSafe.MatchString(word) {
				c.say("%s", word)
			}
		}
		return nil
	}
	script, ok := completionScripts[strings.Join(args, " ")]
	if !ok {
		return usagef("the shell must be bash, zsh or fish")
	}
	fmt.Fprint(c.out, script)
	return nil
}

// candidates returns the possible completions of the word typed, which follows the words before.
func candidates(before []string, typed string, std streams) (words []string) {
	if len(before) == 0 || before[0] == "help" {
		return subcommandNames()
	}
	v, err := findSubcommand(before[0])
	if v.name == "completion" {
		return slices.Sorted(maps.Keys(completionScripts))
	} else if err != nil {
		return nil
	}
	c := &client{streams: std}
	previous := before[len(before)-1]
	fs, _ := v.flags(c)
	if f := fs.Lookup(strings.TrimLeft(previous, "-")); f != nil && previous[0] == '-' && f.Name != "member" {
		if value, _ := flag.UnquoteUsage(f); strings.Contains(value, "|") {
			return strings.Split(value, "|")
		} else if value != "" {
			return nil
		}
	}
	switch {
	case strings.HasPrefix(typed, "-"):
		fs.VisitAll(func(f *flag.Flag) {
			if f.Usage != "" { // the help omits the others too
				words = append(words, "-"+f.Name)
			}
		})
	case previous == "view":
		return []string{"owner", "found"}
	case previous == "keys":
		return []string{"list", "install", "use", "remove"}
	case previous == "-member" || slices.Contains([]string{"rtt", "explain", "watch", "forget"}, v.name):
		option.Parse(fs, before[1:]) // to pick up -agent
		c.timeout = time.Second
		members, _ := call[[]status.Member](c, "GET /v1/members", nil)
		for _, m := range members {
			words = append(words, asArgument(m.Name))
		}
	}
	return words
}
