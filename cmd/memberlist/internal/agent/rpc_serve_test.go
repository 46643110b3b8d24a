package agent

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestAgentAnswersOnItsRPCListener(t *testing.T) {
	if runtime.GOOS == "js" {
		t.Skip("no sockets")
	}
	addr := fmt.Sprint("127.0.0.1:", testkit.FreePort(t))
	o, err := Load(strings.Fields("-bind 127.0.0.1:0 -socket off -serf-rpc-key k -serf-rpc "+addr), environment{}.lookup)
	if err != nil {
		t.Fatal(err)
	}
	a, err := Start(o, Process{Out: io.Discard, Err: io.Discard})
	if err != nil {
		t.Fatal(err)
	}
	defer a.close()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(20 * time.Second))
	io.WriteString(conn, "\x82\xa7Command\xa7unknown\xa3Seq\x07") // the agent answers, and closes the connection
	if answer, err := io.ReadAll(conn); !bytes.Contains(answer, []byte("\xa3Seq\x07")) {
		t.Errorf("got %q, %v", answer, err)
	}
}
