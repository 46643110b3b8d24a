package status_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
	"github.com/swimguard/memberlist/internal/problem"
	"github.com/swimguard/memberlist/internal/test/nodetest"
	"github.com/swimguard/memberlist/status"
)

func TestMetricsHaveProblemsAndCertificatesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := nodetest.MockConfig(new(memberlist.MockNetwork), "a")
		list := nodetest.Start(t, c)
		server := status.New(list, status.Options{Metrics: status.NodeMetrics(list)})
		defer server.Close()
		layer.Of(list).Problems.Raise("test", problem.TCPBlocked, "blocked", 0)
		layer.Of(list).Problems.SetExpiry(problem.Expiry{What: problem.TLS, Until: time.Now().Add(2 * time.Minute)})
		time.Sleep(time.Minute)
		w := (&racks{t: t, server: server}).request("/metrics")
		text := w.Header().Get("Content-Type") + "\n" + w.Body.String()
		for _, want := range []string{
			"version=0.0.4", "# TYPE memberlist_problem ", `memberlist_problem{code="tcp-blocked"} 1`,
			"# TYPE memberlist_certificate_seconds_left ", fmt.Sprintf("_left{certificate=%q} 60\n", problem.TLS),
		} {
			if n := strings.Count(text, want); n != 1 {
				t.Errorf("%q occurs %d times", want, n)
			}
		}
		if drops := regexp.MustCompile(`memberlist_dropped\w*\{.*`).FindAllString(text, -1); len(drops) == 0 || !slices.IsSorted(drops) {
			t.Errorf("not sorted: %q", drops)
		}
	})
}
