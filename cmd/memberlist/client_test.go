package main

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/status"
)

func TestWatchNoticesThatItsAgentHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, l := newCluster(t, 0), testkit.NewPipes()
		c.listeners["hung"] = l
		server := &http.Server{Handler: httpapi.Stream(func(r *http.Request, out *httpapi.Sender) error {
			out.Send(0, status.Watched{Up: true})
			<-r.Context().Done()
			return io.EOF
		})}
		go server.Serve(l)
		defer server.Close()
		c.check("watch b -for 6s -agent http://hung", exitNoAgent, "-timeout has passed")
		c.check("watch -for 1m -agent http://hung", exitNoAgent, "-timeout has passed")
	})
}

func TestOutputThatIsLostIsAFailure(t *testing.T) {
	unread, out := io.Pipe()
	unread.Close()
	if got := run([]string{"advise"}, streams{out: out, err: io.Discard}); got != exitFailed {
		t.Errorf("status %d", got)
	}
}
