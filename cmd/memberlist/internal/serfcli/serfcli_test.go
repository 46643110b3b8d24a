package serfcli

import (
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-msgpack/v2/codec"
)

// These tests have the replies that a real agent does not give at will. test/compat/serfagent
// compares the subcommands with Serf's.

// replies are what a scripted agent sends for each command: headers, which are error texts, and bodies.
type replies map[string][]any

// hangUp in a script closes the connection.
const hangUp = 0

// scriptedAgent serves one client, and returns its address.
func scriptedAgent(t *testing.T, script replies) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() { // ends with the listener or the client
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		format := &codec.MsgpackHandle{WriteExt: true}
		for in, out := codec.NewDecoder(conn, format), codec.NewEncoder(conn, format); ; {
			var header struct {
				Command string
				Seq     uint64
			}
			if in.Decode(&header) != nil || !slices.Contains([]string{"members", "list-keys", "stats"}, header.Command) && in.Decode(new(fields)) != nil {
				return
			}
			steps, scripted := script[header.Command]
			if !scripted {
				steps = []any{""}
			}
			for _, step := range steps {
				switch step := step.(type) {
				case int:
					return
				case string:
					out.Encode(fields{"Seq": header.Seq, "Error": step})
				case []byte:
					conn.Write(step)
				default:
					out.Encode(step)
				}
			}
		}
	}()
	return l.Addr().String()
}

// query returns the replies to a query. A record is "TYPE FROM PAYLOAD".
func query(records ...string) []any {
	steps := []any{""}
	for _, r := range records {
		words := append(strings.SplitN(r, " ", 3), "", "")
		steps = append(steps, "", fields{"Type": words[0], "From": words[1], "Payload": []byte(words[2])})
	}
	return steps
}

func TestOutputAndStatus(t *testing.T) {
	t.Setenv("SERF_RPC_AUTH", "")
	members := func(all ...fields) []any { return []any{"", fields{"Members": all}} }
	member := func(name, status string, tags fields) fields {
		return fields{"Name": name, "Status": status, "Addr": []byte(net.IPv6loopback), "Port": 7946, "Tags": tags}
	}
	three := members(member("a", "alive", nil), member("b", "alive", nil), member("c", "failed", nil))
	answers := query("ack a", "response a low\n", "ack b", "response b two\nlines\n\n", "done")
	const started = "Total members: 3, live members: 2\nStarting reachability test...\n"
	for _, tc := range []struct {
		line   string
		script replies
		status int
		want   string // "..." at the end stands for any further text
	}{
		{"query load", replies{"query": answers}, 0,
			"Query 'load' dispatched\nAck from 'a'\nResponse from 'a': low\nAck from 'b'\nResponse from 'b': two\nlines\n\nTotal Acks: 2\nTotal Responses: 2\n"},
		{"query -format=json load", replies{"query": answers}, 0,
			"{\n  \"Acks\": [\n    \"a\",\n    \"b\"\n  ],\n  \"Responses\": {\n    \"a\": \"low\\n\",\n    \"b\": \"two\\nlines\\n\\n\"\n  }\n}\n"},
		{"query load", replies{"query": query("ack", "response", "done")}, 0, "Query 'load' dispatched\nTotal Acks: 0\nTotal Responses: 0\n"},
		{"query -no-ack load", replies{"query": append(query("response a low"), hangUp)}, 0, "Query 'load' dispatched\nResponse from 'a': low\nTotal Responses: 1\n"},

		{"reachability", replies{"members": three, "query": query("ack a", "ack b", "done")}, 0, started + "Successfully contacted all live nodes\n"},
		{"reachability -verbose", replies{"members": three, "query": query("ack a", "ack b", "done")}, 0, started + "\tAck from 'a'\n\tAck from 'b'\nQuery time: ..."},
		{"reachability", replies{"members": three, "query": query("ack a", "done")}, 1, started + "Received less acks than live nodes! Missing acks from:\n\tb\n..."},
		{"reachability", replies{"members": three, "query": query("ack a", "ack b", "ack c", "done")}, 1, started + "Received more acks than live nodes! Acks from non-live nodes:\n\tc\n..."},
		{"reachability", replies{"members": three, "query": query("ack a", "ack b", "ack a", "done")}, 1, started + "Duplicate response from 'a'\n..."},

		{"members", replies{"members-filtered": members(member("äöü", "left", nil), member("b\nc", "alive", fields{"z": "1|2", "y": ""}))}, 0,
			"äöü   [::1]:7946  left   \nb\\nc  [::1]:7946  alive  y=,z=1|2\n"},
		{"members", replies{"members-filtered": {hangUp}}, 1, "Error retrieving members: the agent has closed the connection\n"},
		{"members", replies{"members-filtered": {"", []byte("\xdb\xff\xff\xff\xff")}}, 1, "Error retrieving members: the message is larger than 65536 KiB\n"},
		{"members", replies{"handshake": {[]byte("HTTP/1.1 400 Bad Request\r\n")}}, 1, "Error connecting to Serf agent: ..."},

		{"keys -list", replies{"list-keys": {"", fields{"Keys": fields{"new": 1, "older": 2}, "NumNodes": 2}}}, 0,
			"==> Asking all members for installed keys...\n==> Keys gathered, listing cluster keys...\n\nnew    [1/2]\nolder  [2/2]\n"},
		{"keys -install k", replies{"install-key": {"", fields{"Messages": fields{"a": "was absent"}}}}, 0,
			"==> Installing key on all members...\n==> Successfully installed key!\nwarning:  a  was absent\n"},
		{"keys -use k", replies{"use-key": {"2/2 failed", fields{"Messages": fields{"a": "no", "bb": "never"}}}}, 1,
			"==> Changing primary key on all members...\nfailed:  a   no\nfailed:  bb  never\n\nError changing primary key: 2/2 failed\n"},

		{"rtt a b", replies{"get-coordinate": {"", fields{"Ok": true, "Coord": fields{"Vec": []float64{1}, "Height": 0.00125}}}}, 0, "Estimated a <-> b rtt: 2.500 ms\n"},

		// An event that arrives before the reply to "monitor" must not be taken for that reply.
		{"monitor", replies{"stream": {"", "", fields{"Event": "early"}}, "monitor": {"", "", fields{"Log": "a line"}, "", fields{"Event": "user", "Payload": []byte("hi")}, hangUp}}, 1,
			"a line\nEvent Info:\n\tEvent: \"user\"\n\tPayload: []byte{0x68, 0x69}\n\nRemote side ended the monitor! ..."},
	} {
		t.Setenv("SERF_RPC_ADDR", scriptedAgent(t, tc.script))
		var out, errOut strings.Builder
		status := Run(strings.Fields(tc.line), &out, &errOut, nil)
		start, open := strings.CutSuffix(tc.want, "...")
		if status != tc.status {
			t.Errorf("%s: exit status %d, want %d", tc.line, status, tc.status)
		}
		if errOut.Len() > 0 {
			t.Errorf("%s: standard error = %q, want none", tc.line, &errOut)
		}
		if !strings.HasPrefix(out.String(), start) || !open && out.String() != tc.want {
			t.Errorf("%s: output:\n got %q\nwant %q", tc.line, &out, tc.want)
		}
	}
}

func TestAgentGetsItsArguments(t *testing.T) {
	for line, want := range map[string]string{"agent": "[]", "agent -node a": "[-node a]", "-h agent": "[-h]", "agent -node=a --help": "[-h]"} {
		var got string
		if status := Run(strings.Fields(line), nil, nil, func(args []string) int { got = fmt.Sprint(args); return 7 }); status != 7 || got != want {
			t.Errorf("%s: status %d, arguments %s", line, status, got)
		}
	}
}

func TestHelpKeepsTheKeySecret(t *testing.T) {
	t.Setenv("SERF_RPC_AUTH", "sesame")
	var out strings.Builder
	Run([]string{"members", "-h"}, &out, &out, nil)
	if !strings.Contains(out.String(), "-rpc-auth") || strings.Contains(out.String(), "sesame") {
		t.Errorf("the help must name -rpc-auth and hide its value, sesame:\n%s", &out)
	}
}

func TestOnlyADeviceIsSparedControlCharacters(t *testing.T) {
	device, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer device.Close()
	const text = "a\tb\n\x1b[2J"
	for out, want := range map[io.Writer]string{new(strings.Builder): text, device: "a\tb\n\\x1b[2J"} {
		if got := (&session{out: out}).harmless(text); got != want {
			t.Errorf("%T gets %q, want %q", out, got, want)
		}
	}
}

func TestHelpOfQuerySaysThatATagMatchesInPart(t *testing.T) {
	var out strings.Builder
	Run([]string{"query", "-h"}, &out, &out, nil)
	if want := "role=web matches webcache"; !strings.Contains(out.String(), want) {
		t.Errorf("the help lacks %q:\n%s", want, &out)
	}
}
