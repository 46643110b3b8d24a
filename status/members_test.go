package status_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist/internal/probelog"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/status"
)

func TestReturnsAreDatedAndPublished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conf, _ := nodetest.TapConfig("a")
		list := nodetest.Start(t, conf)
		c := &racks{t: t, server: status.New(list, status.Options{})}
		defer c.server.Close()
		for incarnation := range uint32(2) {
			nodetest.Tell(list, testkit.Alive("b", 1+incarnation, 9))
			nodetest.Tell(list, wire.Dead{Node: []byte("b"), From: []byte("b"), Incarnation: 1 + incarnation})
			time.Sleep(10 * time.Second)
		}
		if got := c.events("joined"); len(got) != 2 {
			t.Errorf("events of a member that joined twice: %q; want two", got)
		}
		nodetest.Tell(list, wire.Dead{Node: []byte("a"), From: []byte("b"), Incarnation: nodetest.IncarnationOf(list, "a")})
		if e := read[status.Explanation](c, "/v1/explain?member=a"); !e.Self || !e.Since.Equal(time.Now()) || len(e.Evidence) == 0 {
			t.Errorf("after it was declared dead: %+v", e)
		}
		if s := read[status.Settings](c, "/v1/settings"); len(s.ViewHashes) != 1 || s.Values[probelog.ViewHash] != nil {
			t.Errorf("the view hash counts as a setting: %+v", s)
		}
		if w := c.request("/v1/pair?from=a&to=b&since=never"); w.Code != http.StatusBadRequest {
			t.Errorf("since=never got status %d, body %s; want 400", w.Code, w.Body)
		}
	})
}
