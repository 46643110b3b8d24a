package main

import (
	"bytes"
	"net"
	"strings"
	"testing"
)

// runCaptured runs the command line and returns the exit status and the output.
func runCaptured(args ...string) (status int, out, errOut string) {
	var o, e bytes.Buffer
	status = run(args, streams{in: strings.NewReader(""), out: &o, err: &e})
	return status, o.String(), e.String()
}

func TestCommandLineExitStatuses(t *testing.T) {
	for _, tc := range []struct {
		args    string
		status  int
		out     string // part of standard output
		errText string // part of standard error
	}{
		{"", exitUsage, "", "Usage: memberlist SUBCOMMAND"},
		{"frobnicate", exitUsage, "", `unknown subcommand "frobnicate"`},
		{"-frobnicate", exitUsage, "", `unknown subcommand "-frobnicate"`},
		{"help", exitOK, "Usage: memberlist SUBCOMMAND", ""},
		{"--help", exitOK, "Usage: memberlist SUBCOMMAND", ""},
		{"-h", exitOK, "Usage: memberlist SUBCOMMAND", ""},
		{"help agent", exitOK, "-key-file file", ""},
		{"help demo", exitOK, "-every time", ""},
		{"help version", exitOK, "Usage: memberlist version", ""},
		{"help frobnicate", exitUsage, "", `unknown subcommand "frobnicate"`},
		{"agent -h", exitOK, "Usage: memberlist agent", ""},
		{"demo --help", exitOK, "Usage: memberlist demo", ""},
		{"version", exitOK, "protocol versions 1 to 5", ""},
		{"--version", exitOK, "protocol versions 1 to 5", ""},
		{"version now", exitUsage, "", `unexpected argument "now"`},
		{"agent -nmae x", exitUsage, "", "unknown flag -nmae"},
		{"agent 10.0.0.1:7946", exitUsage, "", `unexpected argument "10.0.0.1:7946"`},
		{"agent -profile moon", exitUsage, "", `-profile: must be lan, wan or local`},
		{"agent -print-config -tag k=" + strings.Repeat("v", 512), exitUsage, "", "-tag: "},
		{"-agent a members", exitUsage, "", "flags go after the subcommand"},
		{"status", exitUsage, "", `the nearest is "info"`},
		{"members -stat failed", exitUsage, "", "the nearest is -state"},
		{"version -x", exitUsage, "", "unknown flag -x"},
		{"watch -for 1", exitUsage, "", "a time with its unit"},
		{"members -agent 127.0.0.1:7980", exitNoAgent, "", "write -agent http://127.0.0.1:7980"},
		{"demo -every soon", exitUsage, "", `-every: must be a time`},
		{"leave -agent=", exitUsage, "", "must not be empty"},
		{"members -names -json", exitUsage, "", "exclude each other"},
		{"map -for 1h", exitUsage, "", "-for needs -every"},
		{"version -json", exitOK, `"protocol_max":5`, ""},
		{"agent -print-config -json -bind 127.0.0.1:0 -socket off", exitOK, `{"name":"history","value":"6h","source":"default"}`, ""},
	} {
		status, out, errOut := runCaptured(strings.Fields(tc.args)...)
		if status != tc.status {
			t.Errorf("memberlist %s: status %d, want %d", tc.args, status, tc.status)
		}
		if !strings.Contains(out, tc.out) || (tc.out == "") != (out == "") {
			t.Errorf("memberlist %s: printed %q, want %q in it", tc.args, out, tc.out)
		}
		if !strings.Contains(errOut, tc.errText) || (tc.errText == "") != (errOut == "") {
			t.Errorf("memberlist %s: standard error %q, want %q in it", tc.args, errOut, tc.errText)
		}
	}
}

func TestAgentRefusesAMisspelledVariable(t *testing.T) {
	for _, entry := range []string{
		"AGENT=a", "TOKEN=x", "EVENT={}", "HTTP_HOST=x", "SERVICE_HOST=10.0.0.1", "SERVICE_PORT=7946", "SERVICE_PORT_GOSSIP=7946",
		"PORT=tcp://10.0.0.1:7946", "PORT_7946_UDP_ADDR=10.0.0.1", "HTTP_SERVICE_HOST=10.0.0.2", "HTTP_PORT=tcp://10.0.0.2:7980",
	} {
		name, value, _ := strings.Cut(entry, "=")
		t.Setenv("MEMBERLIST_"+name, value)
	}
	if status, _, errOut := runCaptured("agent", "-print-config", "-bind=127.0.0.1:0"); status != exitOK {
		t.Fatal(errOut)
	}
	for name, want := range map[string]string{
		"KEYFILE": "unknown variable MEMBERLIST_KEYFILE; the nearest is MEMBERLIST_KEY_FILE", "PORT": "unknown variable MEMBERLIST_PORT; unset",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("MEMBERLIST_"+name, "7946")
			if status, _, errOut := runCaptured("agent", "-print-config"); status != exitUsage || !strings.Contains(errOut, want) {
				t.Errorf("status %d, %q, want %q", status, errOut, want)
			}
		})
	}
}

func TestATakenPortNamesTheFlag(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if status, _, text := runCaptured("agent", "-socket=off", "-bind", l.Addr().String()); status != exitFailed || !strings.Contains(text, "agent: -bind: listen tcp") {
		t.Errorf("status %d, %q", status, text)
	}
}
