package agent

import (
	"bytes"
	"net/http"
	"runtime/pprof"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/wait"
	"github.com/swimguard/memberlist/status"
)

// Info is the response to GET /v1/agent/info. It has what the agent knows beyond status.Info.
type Info struct {
	Version string `json:"version"`
	Socket  string `json:"socket,omitempty"`
	// Encrypted says whether this agent encrypts what it sends.
	Encrypted bool `json:"encrypted"`
	// In and Out are the UDP traffic, averaged over the last 30 to 60 s.
	In  float64 `json:"in_bytes_per_second"`
	Out float64 `json:"out_bytes_per_second"`
	// Queue counts the messages that wait for gossip. The count of those about members is updated
	// only every 30 s.
	Queue       int               `json:"queue"`
	Serf        map[string]string `json:"serf,omitempty"` // serf.Serf.Stats
	Config      []Setting         `json:"config"`
	ReloadError string            `json:"reload_error,omitempty"` // why the last SIGHUP has failed

	HandlerBacklog int `json:"handler_backlog"` // events that wait for handlers
}

func (a *Agent) serveInfo(*http.Request) (any, error) {
	info := Info{Version: a.process.Version, Socket: a.socket, Config: slices.Clone(a.o.Settings)}
	info.Encrypted = a.o.Config.EncryptionEnabled() && a.o.Config.GossipVerifyOutgoing
	for i, s := range a.current.Load().Settings {
		if slices.Contains(reloaded, s.Name) {
			info.Config[i] = s
		}
	}
	if text := a.reloads.failure.Load(); text != nil {
		info.ReloadError = *text
	}
	info.HandlerBacklog, _ = a.handlers.Backlog()
	before := a.earlierTraffic.Load()
	now := trafficNow()
	seconds := max(1, now.at.Sub(before.at).Seconds())
	info.In = (now.in - before.in) / seconds
	info.Out = (now.out - before.out) / seconds
	info.Queue = int(status.GlobalMetrics().Value("memberlist.queue.broadcasts"))
	if !a.o.plain {
		info.Serf = a.node.Stats()
	}
	for _, queue := range []string{"intent_queue", "event_queue", "query_queue"} {
		n, _ := strconv.Atoi(info.Serf[queue])
		info.Queue += n
	}
	return info, nil
}

// traffic is a sample of the bytes that the process has received and sent in UDP packets so far.
type traffic struct {
	at      time.Time
	in, out float64
}

func trafficNow() *traffic {
	sink := status.GlobalMetrics()
	return &traffic{time.Now(), sink.Value("memberlist.udp.received"), sink.Value("memberlist.udp.sent")}
}

// trafficLoop keeps the sample in earlierTraffic between 30 and 60 s old, until the agent stops.
func (a *Agent) trafficLoop() {
	for next := trafficNow(); wait.Sleep(a.ctx, 30*time.Second); next = trafficNow() {
		a.earlierTraffic.Store(next)
	}
}

// serveProfiles serves POST /v1/agent/profile?for=10s. It returns Go's runtime profiles by name.
// They contain only call stacks, and none of the agent's data.
func serveProfiles(r *http.Request) (any, error) {
	p := httpapi.ParamsOf(r)
	profiles := map[string][]byte{}
	if d := p.Duration("for", 0, time.Minute); d > 0 {
		var b bytes.Buffer
		if err := pprof.StartCPUProfile(&b); err != nil {
			return nil, httpapi.Errorf(http.StatusConflict, "another client takes a profile; try again later")
		}
		wait.Sleep(r.Context(), d)
		pprof.StopCPUProfile()
		profiles["cpu"] = b.Bytes()
	}
	for _, name := range []string{"heap", "goroutine"} {
		var b bytes.Buffer
		pprof.Lookup(name).WriteTo(&b, 0)
		profiles[name] = b.Bytes()
	}
	return profiles, p.Err
}
