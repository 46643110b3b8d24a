// Command serf checks what programs of hashicorp/serf v0.11.0 rely on, and its types do not show: texts, default
// settings, JSON forms and the snapshot file. It opens no socket. test/compat/api compares the types. To check other
// packages, replace the three import paths.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	ml "github.com/swimguard/memberlist"
	s "github.com/swimguard/memberlist/serf"
	co "github.com/swimguard/memberlist/serf/coordinate"
)

var bad []string // what check has found

func check(ok bool, what string, args ...any) {
	if !ok {
		bad = append(bad, fmt.Sprintf(what, args...))
	}
}

func panics(f func()) (yes bool) {
	defer func() { yes = recover() != nil }()
	f()
	return false
}

// exportedFields counts what a program that walks a struct by reflection sees.
func exportedFields(v any) (n int) {
	t := reflect.TypeOf(v)
	for i := range t.NumField() {
		if t.Field(i).IsExported() {
			n++
		}
	}
	return n
}

func texts() {
	for v, want := range map[fmt.Stringer]string{
		s.EventMemberJoin: "member-join", s.EventMemberLeave: "member-leave", s.EventMemberFailed: "member-failed",
		s.EventMemberUpdate: "member-update", s.EventMemberReap: "member-reap", s.EventUser: "user", s.EventQuery: "query",
		s.StatusNone: "none", s.StatusAlive: "alive", s.StatusLeaving: "leaving", s.StatusLeft: "left", s.StatusFailed: "failed",
		s.SerfAlive: "alive", s.SerfLeaving: "leaving", s.SerfLeft: "left", s.SerfShutdown: "shutdown", s.SerfState(9): "unknown",
	} {
		check(v.String() == want, "%T(%d).String() is %q, want %q", v, v, v.String(), want)
	}
	for typ := s.EventMemberJoin; typ <= s.EventMemberReap; typ++ {
		e := s.MemberEvent{Type: typ}
		check(e.EventType() == typ && e.String() == typ.String(), "MemberEvent of type %d says %d %q", typ, e.EventType(), e.String())
	}
	u, q := s.UserEvent{Name: "deploy"}, &s.Query{Name: "load"}
	check(u.EventType() == s.EventUser && u.String() == "user-event: deploy", "UserEvent: %q", u.String())
	check(q.EventType() == s.EventQuery && q.String() == "query: load", "Query: %q", q.String())
	check(s.PreviousNode{Name: "a", Addr: "b:1"}.String() == "a: b:1", "PreviousNode: %q", s.PreviousNode{Name: "a", Addr: "b:1"}.String())
	check(s.FeatureNotSupported.Error() == "Feature not supported", "FeatureNotSupported: %q", s.FeatureNotSupported.Error())

	_, ok := any(s.Query{}).(s.Event) //nolint
	check(!ok, "Query (value) must not be an Event: programs switch on *Query")
	_, ok = any(s.Member{}).(fmt.Stringer)
	check(!ok, "Member has no String method in the reference: %%v prints a struct")
}

func settings() {
	a, b := s.DefaultConfig(), s.DefaultConfig()
	check(a != b && a.MemberlistConfig != b.MemberlistConfig, "DefaultConfig must return fresh structs")
	check(reflect.DeepEqual(a, b), "two results of DefaultConfig must be deeply equal: Consul compares them so (no func set in an unexported field)")
	check(exportedFields(*a) == 39, "Config has %d directly exported fields, the reference has 39", exportedFields(*a))

	host, _ := os.Hostname()
	want := s.Config{
		NodeName:                     host,
		ProtocolVersion:              4,
		BroadcastTimeout:             5 * time.Second,
		LeavePropagateDelay:          time.Second,
		ReapInterval:                 15 * time.Second,
		ReconnectInterval:            30 * time.Second,
		ReconnectTimeout:             24 * time.Hour,
		TombstoneTimeout:             24 * time.Hour,
		FlapTimeout:                  time.Minute,
		QueueCheckInterval:           30 * time.Second,
		QueueDepthWarning:            128,
		MaxQueueDepth:                4096,
		RecentIntentTimeout:          5 * time.Minute,
		EventBuffer:                  512,
		QueryBuffer:                  512,
		QueryTimeoutMult:             16,
		QueryResponseSizeLimit:       1024,
		QuerySizeLimit:               1024,
		LogOutput:                    os.Stderr,
		EnableNameConflictResolution: true,
		UserEventSizeLimit:           512,
		MemberlistConfig:             a.MemberlistConfig,
	}
	got, exp := reflect.ValueOf(*a), reflect.ValueOf(want)
	for i := range got.NumField() {
		if f := got.Type().Field(i); f.IsExported() && f.Name != "MemberlistConfig" {
			check(reflect.DeepEqual(got.Field(i).Interface(), exp.Field(i).Interface()),
				"DefaultConfig().%s is %v, want %v", f.Name, got.Field(i), exp.Field(i))
		}
	}
	check(reflect.DeepEqual(a.MemberlistConfig, ml.DefaultLANConfig()), "MemberlistConfig must be memberlist's LAN default")

	a.Init()
	check(a.Tags != nil, "Init must make the Tags map")
	a.Tags["x"] = "1"
	a.Init()
	check(a.Tags["x"] == "1", "a second Init must keep the tags")

	check(reflect.DeepEqual(s.ProtocolVersionMap, map[uint8]uint8{2: 2, 3: 2, 4: 2, 5: 2}), "ProtocolVersionMap is %v", s.ProtocolVersionMap)

	for what, f := range map[string]func(*s.Config){
		"Protocol version '1' too low. Must be in range: [2, 5]":  func(c *s.Config) { c.ProtocolVersion = 1 },
		"Protocol version '6' too high. Must be in range: [2, 5]": func(c *s.Config) { c.ProtocolVersion = 6 },
		"user event size limit exceeds limit of 9216 bytes":       func(c *s.Config) { c.UserEventSizeLimit = 9217 },
		"Encoded length of tags exceeds limit of 512 bytes":       func(c *s.Config) { c.Tags = map[string]string{"k": strings.Repeat("v", 600)} },
		"Node name contains invalid characters a/b":               func(c *s.Config) { c.ValidateNodeNames, c.NodeName = true, "a/b" },
		"Node name is 129 characters":                             func(c *s.Config) { c.ValidateNodeNames, c.NodeName = true, strings.Repeat("n", 129) },
	} {
		c := s.DefaultConfig()
		c.LogOutput, c.MemberlistConfig.LogOutput = io.Discard, io.Discard
		c.MemberlistConfig.BindAddr, c.MemberlistConfig.BindPort = "127.0.0.1", 0
		f(c)
		x, err := s.Create(c)
		check(x == nil && err != nil && strings.Contains(err.Error(), what), "Create: error %v, want one with %q", err, what)
		if x != nil {
			_ = x.Shutdown()
		}
	}
}

func clock() {
	var c s.LamportClock
	check(c.Time() == 0 && c.Increment() == 1 && c.Time() == 1, "LamportClock counts from 0")
	c.Witness(41)
	check(c.Time() == 42, "after Witness(41) the clock is %d, want 42", c.Time())
	c.Witness(41)
	check(c.Time() == 42, "an older time must change nothing: %d", c.Time())
	c.Witness(42)
	check(c.Time() == 43, "its own time moves the clock past it: %d, want 43", c.Time())
}

// snapshot reads a file that the reference could have written.
func snapshot() {
	dir, err := os.MkdirTemp("", "conformance")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "snap")
	old := "alive: a 10.0.0.1:7946\nalive: b c 10.0.0.2:7946\nalive: gone 10.0.0.3:1\nclock: 7\nevent-clock: 8\nquery-clock: 9\n" +
		"coordinate: {}\n# comment\nnot-alive: gone\n"
	if err := os.WriteFile(path, []byte(old), 0o644); err != nil {
		panic(err)
	}
	stop, out, now := make(chan struct{}), make(chan s.Event, 8), new(s.LamportClock)
	now.Witness(7)
	in, snap, err := s.NewSnapshotter(path, 128*1024, false, log.New(io.Discard, "", 0), now, out, stop)
	if err != nil {
		check(false, "NewSnapshotter: %v", err)
		return
	}
	nodes := map[string]string{}
	for _, n := range snap.AliveNodes() {
		nodes[n.Name] = n.Addr
	}
	check(reflect.DeepEqual(nodes, map[string]string{"a": "10.0.0.1:7946", "b c": "10.0.0.2:7946"}), "nodes read from a snapshot: %v", nodes)
	check(snap.LastClock() == 7 && snap.LastEventClock() == 8 && snap.LastQueryClock() == 9, "clocks read from a snapshot")
	in <- s.UserEvent{LTime: 20, Name: "x"}
	select {
	case e := <-out:
		check(reflect.DeepEqual(e, s.UserEvent{LTime: 20, Name: "x"}), "the event passed on is %#v", e)
	case <-time.After(5 * time.Second):
		check(false, "the snapshotter passes no event on")
	}
	close(stop)
	snap.Wait()
	b, _ := os.ReadFile(path)
	check(strings.Contains(string(b), "\nevent-clock: 20\n"), "the snapshot lacks the new event clock: %q", b)
}

func coordinates() {
	check(reflect.DeepEqual(co.DefaultConfig(), &co.Config{Dimensionality: 8, VivaldiErrorMax: 1.5, VivaldiCE: 0.25, VivaldiCC: 0.25,
		AdjustmentWindowSize: 20, HeightMin: 10e-6, LatencyFilterSize: 3, GravityRho: 150}), "coordinate.DefaultConfig: %+v", co.DefaultConfig())
	x := co.NewCoordinate(co.DefaultConfig())
	b, err := json.Marshal(x)
	check(err == nil && string(b) == `{"Vec":[0,0,0,0,0,0,0,0],"Error":1.5,"Adjustment":0,"Height":0.00001}`, "JSON of a coordinate: %s", b)
	check(exportedFields(*x) == 4, "Coordinate travels as a map of its 4 fields, it has %d", exportedFields(*x))
	y := x.Clone()
	y.Vec[0], y.Height = 0.1, 0
	check(x.Vec[0] == 0, "Clone must copy Vec")
	check(x.DistanceTo(y).Round(time.Microsecond) == 100010*time.Microsecond, "DistanceTo is %v, want 100.01ms", x.DistanceTo(y))
	y.Height = math.NaN()
	check(x.IsValid() && !y.IsValid(), "IsValid must refuse NaN")
	short := &co.Coordinate{Vec: make([]float64, 3)}
	check(!x.IsCompatibleWith(short), "IsCompatibleWith compares the number of dimensions")
	check(panics(func() { x.DistanceTo(short) }), "DistanceTo must panic when the dimensions differ")

	_, err = co.NewClient(&co.Config{})
	check(err != nil, "NewClient must refuse zero dimensions")
	c, err := co.NewClient(co.DefaultConfig())
	if err != nil {
		check(false, "NewClient: %v", err)
		return
	}
	for _, rtt := range []time.Duration{-1, 10*time.Second + 1} {
		_, err = c.Update("n", x, rtt)
		check(err != nil, "Update must refuse a round trip of %v", rtt)
	}
	_, err = c.Update("n", short, time.Second)
	check(err != nil, "Update must refuse other dimensions with an error, not a panic")
	check(c.SetCoordinate(y) != nil, "SetCoordinate must refuse NaN")

	// After 1,000 rounds the estimates fit the truth. Each limit is at least
	// twice the error of the reference in the worst of 60 runs.
	for _, sim := range []struct {
		name  string
		truth [][]time.Duration
		limit float64
	}{
		{"a line", co.GenerateLine(10, 10*time.Millisecond), 0.02},
		{"a grid", co.GenerateGrid(25, 10*time.Millisecond), 0.02},
		{"two places", co.GenerateSplit(25, time.Millisecond, 10*time.Millisecond), 0.02},
		{"a circle", co.GenerateCircle(25, 100*time.Millisecond), 0.02},
		{"chance", co.GenerateRandom(25, 100*time.Millisecond, 10*time.Millisecond), 0.12},
	} {
		clients, err := co.GenerateClients(len(sim.truth), co.DefaultConfig())
		if err != nil {
			check(false, "GenerateClients: %v", err)
			return
		}
		co.Simulate(clients, sim.truth, 1000)
		sum, n := 0.0, 0.0
		for i, c := range clients {
			for j := range i {
				rtt := sim.truth[i][j].Seconds()
				sum += math.Abs(c.DistanceTo(clients[j].GetCoordinate()).Seconds()-rtt) / rtt
				n++
			}
		}
		check(sum/n < sim.limit, "coordinates of nodes on %s are wrong by %.1f %% on average, want less than %.0f %%", sim.name, 100*sum/n, 100*sim.limit)
	}
}

func main() {
	found := failures()
	for _, what := range found {
		fmt.Println("FAIL:", what)
	}
	if len(found) > 0 {
		os.Exit(1)
	}
	fmt.Println("ok")
}

// failures returns a line for each difference.
func failures() []string {
	bad = nil
	texts()
	settings()
	clock()
	snapshot()
	coordinates()

	// Serf's agent, Consul and other programs show a Member in JSON.
	b, err := json.Marshal(s.Member{Name: "a", Addr: net.IPv4(127, 0, 0, 1), Port: 7, Status: s.StatusAlive})
	check(err == nil && string(b) == `{"Name":"a","Addr":"127.0.0.1","Port":7,"Tags":null,"Status":1,"ProtocolMin":0,"ProtocolMax":0,"ProtocolCur":0,"DelegateMin":0,"DelegateMax":0,"DelegateCur":0}`,
		"JSON of a Member: %s", b)
	return bad
}
