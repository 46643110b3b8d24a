package serfcli

import (
	"flag"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/serf/coordinate"
)

// memberList is the agent's reply to "members".
type memberList struct {
	Members []struct {
		Name, Status                          string
		Addr                                  []byte
		Port                                  uint16
		Tags                                  map[string]string
		DelegateMin, DelegateMax, DelegateCur uint8
	}
}

// Member is an element of "members -format=json".
type Member struct {
	Name     string            `json:"name"`
	Addr     string            `json:"addr"` // with the port
	Port     uint16            `json:"port"`
	Tags     map[string]string `json:"tags"`
	Status   string            `json:"status"`
	Protocol map[string]uint8  `json:"protocol,omitempty"`
}

// PrintMembers prints what "members -format=json" prints.
func PrintMembers(w io.Writer, members []Member) error { return printJSON(w, membersObject(members)) }

func membersObject(members []Member) fields {
	for i := range members {
		if members[i].Tags == nil {
			members[i].Tags = map[string]string{}
		}
	}
	return fields{"members": members}
}

var membersSubcommand = subcommand{
	name: "members", args: "[options]", summary: "List the members that the agent knows",
	define: func(fs *flag.FlagSet) action {
		var tagWords option.Repeated
		fs.Var(&tagWords, "tag", "only members whose tag matches, as a whole: `key=regexp`; may be repeated")
		name := fs.String("name", "", "only members whose name matches this `regexp` as a whole")
		status := fs.String("status", "", "the same for the status (alive, leaving, left, failed): `regexp`")
		role := fs.String("role", "", "the old form of -tag role=`regexp`")
		detailed := fs.Bool("detailed", false, "add the versions of the protocol to the text")
		format := formatFlag(fs)
		return func(s *session, _ []string) error {
			if *role != "" {
				s.say("Deprecation warning: 'Role' has been replaced with 'Tags'")
				tagWords = append(tagWords, "role="+*role)
			}
			tags, err := parseTags(tagWords)
			if err != nil {
				return err
			}
			var reply memberList
			if err := s.call("members-filtered", fields{"Tags": tags, "Status": *status, "Name": *name}, &reply, "Error retrieving members"); err != nil {
				return err
			}
			var members []Member
			var rows [][]string
			for _, m := range reply.Members {
				addr := net.JoinHostPort(net.IP(m.Addr).String(), strconv.Itoa(int(m.Port)))
				members = append(members, Member{m.Name, addr, m.Port, m.Tags, m.Status, map[string]uint8{"min": m.DelegateMin, "max": m.DelegateMax, "version": m.DelegateCur}})
				pairs := byKey(m.Tags, func(key, value string) string { return key + "=" + value })
				row := []string{m.Name, addr, m.Status, strings.Join(pairs, ",")}
				if *detailed {
					row = append(row, fmt.Sprintf("Protocol Version: %d", m.DelegateCur), fmt.Sprintf("Available Protocol Range: [%d, %d]", m.DelegateMin, m.DelegateMax))
				}
				rows = append(rows, row)
			}
			return s.print(*format, membersObject(members), columns(rows))
		}
	},
}

var joinSubcommand = subcommand{
	name: "join", args: "[options] address ...", summary: "Make the agent join the members at these addresses",
	define: func(fs *flag.FlagSet) action {
		replay := fs.Bool("replay", false, "also deliver the events that were sent before")
		return func(s *session, args []string) error {
			if len(args) == 0 {
				return misuse("At least one address to join must be specified.")
			}
			if err := option.RefuseSecret("address", args...); err != nil {
				return err
			}
			var reply struct{ Num int }
			err := s.call("join", fields{"Existing": args, "Replay": *replay}, &reply, "Error joining the cluster")
			return s.sayIfDone(err, "Successfully joined cluster by contacting %d nodes.", reply.Num)
		}
	},
}

var leaveSubcommand = subcommand{
	name: "leave", summary: "Make the agent leave the cluster and stop",
	act: func(s *session, _ []string) error {
		return s.sayIfDone(s.call("leave", nil, nil, "Error leaving"), "Graceful leave complete")
	},
}

var forceLeaveSubcommand = subcommand{
	name: "force-leave", args: "[options] name", summary: "Declare that a failed member has left",
	define: func(fs *flag.FlagSet) action {
		prune := fs.Bool("prune", false, "also remove the member from all lists")
		return func(s *session, args []string) error {
			if len(args) != 1 {
				return misuse("A node name must be specified to force leave.")
			}
			return s.call("force-leave", fields{"Node": args[0], "Prune": *prune}, nil, "Error force leaving")
		}
	},
}

var tagsSubcommand = subcommand{
	name: "tags", args: "[options] ...", summary: "Change the agent's tags",
	define: func(fs *flag.FlagSet) action {
		var set, remove option.Repeated
		fs.Var(&set, "set", "add or change a tag: `key=value`; may be repeated")
		fs.Var(&remove, "delete", "remove the tag with this `key`; may be repeated")
		return func(s *session, _ []string) error {
			if len(set)+len(remove) == 0 {
				return misuse("")
			}
			tags, err := parseTags(set)
			if err == nil {
				err = s.call("tags", fields{"Tags": tags, "DeleteTags": remove}, nil, "Error setting tags")
			}
			return s.sayIfDone(err, "Successfully updated agent tags")
		}
	},
}

var rttSubcommand = subcommand{
	name: "rtt", args: "[options] node1 [node2]", summary: "Estimate the round trip between two members, or from the agent to one",
	act: rtt,
}

func rtt(s *session, names []string) error {
	if len(names) == 1 {
		facts, err := s.stats()
		if err != nil {
			return err
		}
		names = []string{names[0], facts["agent"]["name"]}
	} else if len(names) != 2 {
		return misuse("One or two node names must be specified")
	}
	var of [2]struct {
		Coord coordinate.Coordinate
		Ok    bool
	}
	for i, name := range names {
		if err := s.call("get-coordinate", fields{"Node": name}, &of[i], "Error getting coordinates"); err != nil {
			return err
		} else if !of[i].Ok {
			return refusal("Could not find a coordinate for node %q", name)
		}
	}
	if !of[0].Coord.IsCompatibleWith(&of[1].Coord) {
		return fmt.Errorf("the coordinates of %q and %q have different dimensions", names[0], names[1])
	}
	s.say("Estimated %s <-> %s rtt: %.3f ms", names[0], names[1], of[0].Coord.DistanceTo(&of[1].Coord).Seconds()*1000)
	return nil
}
