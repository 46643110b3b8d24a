// Command serf compiles only if the packages serf and coordinate have every exported
// identifier of hashicorp/serf v0.11.0 with the same type or signature. When it runs, it
// also checks what the compiler cannot: method sets, texts, default settings, JSON forms
// and the snapshot file. It opens no socket.
//
// To check other packages, replace the three import paths.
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

	metrics "github.com/hashicorp/go-metrics"

	ml "github.com/swimguard/memberlist"
	s "github.com/swimguard/memberlist/serf"
	co "github.com/swimguard/memberlist/serf/coordinate"
)

// ---------------------------------------------------------------------------
// Constants: value, and typed or untyped.

// An array length of x-y and y-x is legal only if x == y.
var (
	_ [s.ProtocolVersionMin - 2]struct{}
	_ [2 - s.ProtocolVersionMin]struct{}
	_ [s.ProtocolVersionMax - 5]struct{}
	_ [5 - s.ProtocolVersionMax]struct{}
	_ [s.MaxNodeNameLength - 128]struct{}
	_ [128 - s.MaxNodeNameLength]struct{}
	_ [s.UserEventSizeLimit - 9216]struct{}
	_ [9216 - s.UserEventSizeLimit]struct{}
	_ [s.PingVersion - 1]struct{}
	_ [1 - s.PingVersion]struct{}

	_ [s.EventMemberJoin - 0]struct{}
	_ [0 - s.EventMemberJoin]struct{}
	_ [s.EventMemberLeave - 1]struct{}
	_ [1 - s.EventMemberLeave]struct{}
	_ [s.EventMemberFailed - 2]struct{}
	_ [2 - s.EventMemberFailed]struct{}
	_ [s.EventMemberUpdate - 3]struct{}
	_ [3 - s.EventMemberUpdate]struct{}
	_ [s.EventMemberReap - 4]struct{}
	_ [4 - s.EventMemberReap]struct{}
	_ [s.EventUser - 5]struct{}
	_ [5 - s.EventUser]struct{}
	_ [s.EventQuery - 6]struct{}
	_ [6 - s.EventQuery]struct{}

	_ [s.StatusNone - 0]struct{}
	_ [0 - s.StatusNone]struct{}
	_ [s.StatusAlive - 1]struct{}
	_ [1 - s.StatusAlive]struct{}
	_ [s.StatusLeaving - 2]struct{}
	_ [2 - s.StatusLeaving]struct{}
	_ [s.StatusLeft - 3]struct{}
	_ [3 - s.StatusLeft]struct{}
	_ [s.StatusFailed - 4]struct{}
	_ [4 - s.StatusFailed]struct{}

	_ [s.SerfAlive - 0]struct{}
	_ [0 - s.SerfAlive]struct{}
	_ [s.SerfLeaving - 1]struct{}
	_ [1 - s.SerfLeaving]struct{}
	_ [s.SerfLeft - 2]struct{}
	_ [2 - s.SerfLeft]struct{}
	_ [s.SerfShutdown - 3]struct{}
	_ [3 - s.SerfShutdown]struct{}
)

type text string

// Only an untyped constant fits all types of its group.
const (
	_ uint8   = s.ProtocolVersionMax
	_ int     = s.ProtocolVersionMax
	_ float64 = s.ProtocolVersionMax

	_ uint16  = s.UserEventSizeLimit
	_ int     = s.UserEventSizeLimit
	_ float64 = s.UserEventSizeLimit

	_ uint8   = s.PingVersion
	_ int     = s.PingVersion
	_ float64 = s.PingVersion

	_ string = s.InternalQueryPrefix
	_ text   = s.InternalQueryPrefix

	// Consul, Nomad and dkron make a status of their own.
	_ = s.MemberStatus(-1)
)

// typedConstants compiles only if these constants have types.
func typedConstants() {
	protoMin, nameMax := s.ProtocolVersionMin, s.MaxNodeNameLength
	var _ *uint8 = &protoMin
	var _ *int = &nameMax

	join, leave, failed, update := s.EventMemberJoin, s.EventMemberLeave, s.EventMemberFailed, s.EventMemberUpdate
	reap, user, query := s.EventMemberReap, s.EventUser, s.EventQuery
	_ = []*s.EventType{&join, &leave, &failed, &update, &reap, &user, &query}

	none, alive, leaving, left, dead := s.StatusNone, s.StatusAlive, s.StatusLeaving, s.StatusLeft, s.StatusFailed
	_ = []*s.MemberStatus{&none, &alive, &leaving, &left, &dead}

	a, b, c, d := s.SerfAlive, s.SerfLeaving, s.SerfLeft, s.SerfShutdown
	_ = []*s.SerfState{&a, &b, &c, &d}
}

// Underlying types.
var (
	_ = func(p *s.EventType) *int { return (*int)(p) }
	_ = func(p *s.MemberStatus) *int { return (*int)(p) }
	_ = func(p *s.SerfState) *int { return (*int)(p) }
	_ = func(p *s.LamportTime) *uint64 { return (*uint64)(p) }
)

// ---------------------------------------------------------------------------
// Variables and functions of package serf.

var (
	_ *error           = &s.FeatureNotSupported
	_ *map[uint8]uint8 = &s.ProtocolVersionMap
)

var (
	_ func(*s.Config) (*s.Serf, error) = s.Create
	_ func() *s.Config                 = s.DefaultConfig

	_ func(string, int, bool, *log.Logger, *s.LamportClock, chan<- s.Event, <-chan struct{},
	) (chan<- s.Event, *s.Snapshotter, error) = s.NewSnapshotter
)

// ---------------------------------------------------------------------------
// Serf.

var (
	_ func(*s.Serf, []string, bool) (int, error)                             = (*s.Serf).Join
	_ func(*s.Serf) error                                                    = (*s.Serf).Leave
	_ func(*s.Serf) error                                                    = (*s.Serf).Shutdown
	_ func(*s.Serf) <-chan struct{}                                          = (*s.Serf).ShutdownCh
	_ func(*s.Serf) s.SerfState                                              = (*s.Serf).State
	_ func(*s.Serf) s.Member                                                 = (*s.Serf).LocalMember
	_ func(*s.Serf) []s.Member                                               = (*s.Serf).Members
	_ func(*s.Serf) int                                                      = (*s.Serf).NumNodes
	_ func(*s.Serf, map[string]string) error                                 = (*s.Serf).SetTags
	_ func(*s.Serf, string) error                                            = (*s.Serf).RemoveFailedNode
	_ func(*s.Serf, string) error                                            = (*s.Serf).RemoveFailedNodePrune
	_ func(*s.Serf, string, []byte, bool) error                              = (*s.Serf).UserEvent
	_ func(*s.Serf, string, []byte, *s.QueryParam) (*s.QueryResponse, error) = (*s.Serf).Query
	_ func(*s.Serf) *s.QueryParam                                            = (*s.Serf).DefaultQueryParams
	_ func(*s.Serf) time.Duration                                            = (*s.Serf).DefaultQueryTimeout
	_ func(*s.Serf) *s.KeyManager                                            = (*s.Serf).KeyManager
	_ func(*s.Serf) bool                                                     = (*s.Serf).EncryptionEnabled
	_ func(*s.Serf) *ml.Memberlist                                           = (*s.Serf).Memberlist
	_ func(*s.Serf) uint8                                                    = (*s.Serf).ProtocolVersion
	_ func(*s.Serf) map[string]string                                        = (*s.Serf).Stats
	_ func(*s.Serf) error                                                    = (*s.Serf).ValidateNodeNames
	_ func(*s.Serf) (*co.Coordinate, error)                                  = (*s.Serf).GetCoordinate
	_ func(*s.Serf, string) (*co.Coordinate, bool)                           = (*s.Serf).GetCachedCoordinate
)

// Other programs declare this interface, and assign a *Serf to it.
var _ interface {
	NumNodes() int
	Members() []s.Member
	GetCoordinate() (*co.Coordinate, error)
	GetCachedCoordinate(name string) (*co.Coordinate, bool)
} = (*s.Serf)(nil)

// ---------------------------------------------------------------------------
// Config: every field, with its exact type, as a keyed literal and by address.

func configLiteral(m *ml.Config, ev chan s.Event, w io.Writer, l *log.Logger, md s.MergeDelegate, o s.ReconnectTimeoutOverrider) s.Config {
	c := s.Config{
		NodeName:                     "",
		Tags:                         map[string]string{},
		EventCh:                      ev,
		ProtocolVersion:              s.ProtocolVersionMax,
		BroadcastTimeout:             time.Second,
		LeavePropagateDelay:          time.Second,
		CoalescePeriod:               time.Second,
		QuiescentPeriod:              time.Second,
		UserCoalescePeriod:           time.Second,
		UserQuiescentPeriod:          time.Second,
		ReapInterval:                 time.Second,
		ReconnectInterval:            time.Second,
		ReconnectTimeout:             time.Second,
		TombstoneTimeout:             time.Second,
		FlapTimeout:                  time.Second,
		QueueCheckInterval:           time.Second,
		QueueDepthWarning:            0,
		MaxQueueDepth:                0,
		MinQueueDepth:                0,
		RecentIntentTimeout:          time.Second,
		EventBuffer:                  0,
		QueryBuffer:                  0,
		QueryTimeoutMult:             0,
		QueryResponseSizeLimit:       0,
		QuerySizeLimit:               0,
		MemberlistConfig:             m,
		LogOutput:                    w,
		Logger:                       l,
		SnapshotPath:                 "",
		RejoinAfterLeave:             false,
		EnableNameConflictResolution: false,
		DisableCoordinates:           false,
		KeyringFile:                  "",
		Merge:                        md,
		UserEventSizeLimit:           0,
		ReconnectTimeoutOverride:     o,
		ValidateNodeNames:            false,
		MetricLabels:                 []metrics.Label{{Name: "n", Value: "v"}},
		MsgpackUseNewTimeFormat:      false,
	}
	var (
		_ *string                      = &c.NodeName
		_ *map[string]string           = &c.Tags
		_ *chan<- s.Event              = &c.EventCh
		_ *uint8                       = &c.ProtocolVersion
		_ *time.Duration               = &c.BroadcastTimeout
		_ *time.Duration               = &c.LeavePropagateDelay
		_ *time.Duration               = &c.CoalescePeriod
		_ *time.Duration               = &c.QuiescentPeriod
		_ *time.Duration               = &c.UserCoalescePeriod
		_ *time.Duration               = &c.UserQuiescentPeriod
		_ *time.Duration               = &c.ReapInterval
		_ *time.Duration               = &c.ReconnectInterval
		_ *time.Duration               = &c.ReconnectTimeout
		_ *time.Duration               = &c.TombstoneTimeout
		_ *time.Duration               = &c.FlapTimeout
		_ *time.Duration               = &c.QueueCheckInterval
		_ *int                         = &c.QueueDepthWarning
		_ *int                         = &c.MaxQueueDepth
		_ *int                         = &c.MinQueueDepth
		_ *time.Duration               = &c.RecentIntentTimeout
		_ *int                         = &c.EventBuffer
		_ *int                         = &c.QueryBuffer
		_ *int                         = &c.QueryTimeoutMult
		_ *int                         = &c.QueryResponseSizeLimit
		_ *int                         = &c.QuerySizeLimit
		_ **ml.Config                  = &c.MemberlistConfig
		_ *io.Writer                   = &c.LogOutput
		_ **log.Logger                 = &c.Logger
		_ *string                      = &c.SnapshotPath
		_ *bool                        = &c.RejoinAfterLeave
		_ *bool                        = &c.EnableNameConflictResolution
		_ *bool                        = &c.DisableCoordinates
		_ *string                      = &c.KeyringFile
		_ *s.MergeDelegate             = &c.Merge
		_ *int                         = &c.UserEventSizeLimit
		_ *s.ReconnectTimeoutOverrider = &c.ReconnectTimeoutOverride
		_ *bool                        = &c.ValidateNodeNames
		_ *[]metrics.Label             = &c.MetricLabels
		_ *bool                        = &c.MsgpackUseNewTimeFormat
	)
	return c // Config stays copyable by value
}

var _ func(*s.Config) = (*s.Config).Init

// ---------------------------------------------------------------------------
// Members and events.

func memberLiterals() {
	m := s.Member{
		Name:        "",
		Addr:        net.IP(nil),
		Port:        uint16(0),
		Tags:        map[string]string(nil),
		Status:      s.StatusAlive,
		ProtocolMin: uint8(0),
		ProtocolMax: uint8(0),
		ProtocolCur: uint8(0),
		DelegateMin: uint8(0),
		DelegateMax: uint8(0),
		DelegateCur: uint8(0),
	}
	var (
		_ *string            = &m.Name
		_ *net.IP            = &m.Addr
		_ *uint16            = &m.Port
		_ *map[string]string = &m.Tags
		_ *s.MemberStatus    = &m.Status
		_ *uint8             = &m.ProtocolMin
		_ *uint8             = &m.ProtocolMax
		_ *uint8             = &m.ProtocolCur
		_ *uint8             = &m.DelegateMin
		_ *uint8             = &m.DelegateMax
		_ *uint8             = &m.DelegateCur
	)

	me := s.MemberEvent{Type: s.EventMemberJoin, Members: []s.Member{m}}
	var _ *s.EventType = &me.Type
	var _ *[]s.Member = &me.Members

	ue := s.UserEvent{LTime: 1, Name: "", Payload: nil, Coalesce: false}
	var _ *s.LamportTime = &ue.LTime
	var _ *string = &ue.Name
	var _ *[]byte = &ue.Payload
	var _ *bool = &ue.Coalesce

	q := &s.Query{LTime: 1, Name: "", Payload: nil}
	var _ *s.LamportTime = &q.LTime
	var _ *string = &q.Name
	var _ *[]byte = &q.Payload

	// The dynamic types on an event channel: two values and one pointer.
	_ = []s.Event{me, ue, q}
}

var (
	_ func(s.Event) s.EventType = s.Event.EventType
	_ func(s.Event) string      = s.Event.String

	_ func(s.EventType) string    = s.EventType.String
	_ func(s.MemberStatus) string = s.MemberStatus.String
	_ func(s.SerfState) string    = s.SerfState.String

	_ func(s.MemberEvent) s.EventType = s.MemberEvent.EventType // value receivers
	_ func(s.MemberEvent) string      = s.MemberEvent.String
	_ func(s.UserEvent) s.EventType   = s.UserEvent.EventType
	_ func(s.UserEvent) string        = s.UserEvent.String

	_ func(*s.Query) s.EventType   = (*s.Query).EventType
	_ func(*s.Query) string        = (*s.Query).String
	_ func(*s.Query) string        = (*s.Query).SourceNode
	_ func(*s.Query) time.Time     = (*s.Query).Deadline
	_ func(*s.Query, []byte) error = (*s.Query).Respond
)

// ---------------------------------------------------------------------------
// Queries.

func queryLiterals() {
	p := s.QueryParam{FilterNodes: nil, FilterTags: nil, RequestAck: false, RelayFactor: 0, Timeout: 0}
	var (
		_ *[]string          = &p.FilterNodes
		_ *map[string]string = &p.FilterTags
		_ *bool              = &p.RequestAck
		_ *uint8             = &p.RelayFactor
		_ *time.Duration     = &p.Timeout
	)
	r := s.NodeResponse{From: "", Payload: nil}
	var _ *string = &r.From
	var _ *[]byte = &r.Payload
}

var (
	_ func(*s.QueryResponse) <-chan string         = (*s.QueryResponse).AckCh
	_ func(*s.QueryResponse) <-chan s.NodeResponse = (*s.QueryResponse).ResponseCh
	_ func(*s.QueryResponse) time.Time             = (*s.QueryResponse).Deadline
	_ func(*s.QueryResponse) bool                  = (*s.QueryResponse).Finished
	_ func(*s.QueryResponse)                       = (*s.QueryResponse).Close
)

// ---------------------------------------------------------------------------
// Keys.

func keyLiterals() {
	r := s.KeyResponse{Messages: nil, NumNodes: 0, NumResp: 0, NumErr: 0, Keys: nil, PrimaryKeys: nil}
	var (
		_ *map[string]string = &r.Messages
		_ *int               = &r.NumNodes
		_ *int               = &r.NumResp
		_ *int               = &r.NumErr
		_ *map[string]int    = &r.Keys
		_ *map[string]int    = &r.PrimaryKeys
	)
	o := s.KeyRequestOptions{RelayFactor: 1}
	var _ *uint8 = &o.RelayFactor
}

var (
	_ func(*s.KeyManager, string) (*s.KeyResponse, error)                       = (*s.KeyManager).InstallKey
	_ func(*s.KeyManager, string) (*s.KeyResponse, error)                       = (*s.KeyManager).UseKey
	_ func(*s.KeyManager, string) (*s.KeyResponse, error)                       = (*s.KeyManager).RemoveKey
	_ func(*s.KeyManager) (*s.KeyResponse, error)                               = (*s.KeyManager).ListKeys
	_ func(*s.KeyManager, string, *s.KeyRequestOptions) (*s.KeyResponse, error) = (*s.KeyManager).InstallKeyWithOptions
	_ func(*s.KeyManager, string, *s.KeyRequestOptions) (*s.KeyResponse, error) = (*s.KeyManager).UseKeyWithOptions
	_ func(*s.KeyManager, string, *s.KeyRequestOptions) (*s.KeyResponse, error) = (*s.KeyManager).RemoveKeyWithOptions
	_ func(*s.KeyManager, *s.KeyRequestOptions) (*s.KeyResponse, error)         = (*s.KeyManager).ListKeysWithOptions
)

// ---------------------------------------------------------------------------
// Clocks, snapshots, and what programs implement. The implementations below
// stop compiling when an interface gains a method.

func previousNodeLiteral() {
	p := s.PreviousNode{Name: "", Addr: ""}
	var _ *string = &p.Name
	var _ *string = &p.Addr
}

var (
	_ func(*s.LamportClock) s.LamportTime  = (*s.LamportClock).Time
	_ func(*s.LamportClock) s.LamportTime  = (*s.LamportClock).Increment
	_ func(*s.LamportClock, s.LamportTime) = (*s.LamportClock).Witness

	_ func(*s.Snapshotter) s.LamportTime     = (*s.Snapshotter).LastClock
	_ func(*s.Snapshotter) s.LamportTime     = (*s.Snapshotter).LastEventClock
	_ func(*s.Snapshotter) s.LamportTime     = (*s.Snapshotter).LastQueryClock
	_ func(*s.Snapshotter) []*s.PreviousNode = (*s.Snapshotter).AliveNodes
	_ func(*s.Snapshotter)                   = (*s.Snapshotter).Leave
	_ func(*s.Snapshotter)                   = (*s.Snapshotter).Wait
	_ func(s.PreviousNode) string            = s.PreviousNode.String // value receiver

	_ func(s.MergeDelegate, []*s.Member) error                                  = s.MergeDelegate.NotifyMerge
	_ func(s.ReconnectTimeoutOverrider, *s.Member, time.Duration) time.Duration = s.ReconnectTimeoutOverrider.ReconnectTimeout
)

type myEvent struct{}

func (myEvent) EventType() s.EventType { return 99 }
func (myEvent) String() string         { return "" }

type myMerge struct{}

func (myMerge) NotifyMerge([]*s.Member) error { return nil }

type myTimeout struct{}

func (myTimeout) ReconnectTimeout(*s.Member, time.Duration) time.Duration { return 0 }

var (
	_ s.Event                     = myEvent{}
	_ s.MergeDelegate             = myMerge{}
	_ s.ReconnectTimeoutOverrider = myTimeout{}
)

// Other programs use the zero values of these types, also as fields of their structs.
var (
	_ struct{ networkClock, tableClock s.LamportClock }
	_ s.KeyManager
	_ s.Serf
	_ s.Snapshotter
	_ s.QueryResponse
)

// ---------------------------------------------------------------------------
// Package coordinate.

func coordinateLiterals() {
	c := co.Config{
		Dimensionality:       uint(8),
		VivaldiErrorMax:      1,
		VivaldiCE:            1,
		VivaldiCC:            1,
		AdjustmentWindowSize: uint(1),
		HeightMin:            1,
		LatencyFilterSize:    uint(1),
		GravityRho:           1,
		MetricLabels:         []metrics.Label{{Name: "n", Value: "v"}},
	}
	var (
		_ *uint            = &c.Dimensionality
		_ *float64         = &c.VivaldiErrorMax
		_ *float64         = &c.VivaldiCE
		_ *float64         = &c.VivaldiCC
		_ *uint            = &c.AdjustmentWindowSize
		_ *float64         = &c.HeightMin
		_ *uint            = &c.LatencyFilterSize
		_ *float64         = &c.GravityRho
		_ *[]metrics.Label = &c.MetricLabels
	)
	x := co.Coordinate{Vec: []float64{0}, Error: 0, Adjustment: 0, Height: 0}
	var (
		_ *[]float64 = &x.Vec
		_ *float64   = &x.Error
		_ *float64   = &x.Adjustment
		_ *float64   = &x.Height
	)
	cs := co.ClientStats{Resets: 0}
	var _ *int = &cs.Resets
	st := co.Stats{ErrorMax: 0, ErrorAvg: 0}
	var _ *float64 = &st.ErrorMax
	var _ *float64 = &st.ErrorAvg
}

var (
	_ func() *co.Config                           = co.DefaultConfig
	_ func(*co.Config) (*co.Client, error)        = co.NewClient
	_ func(*co.Config) *co.Coordinate             = co.NewCoordinate
	_ func(co.DimensionalityConflictError) string = co.DimensionalityConflictError.Error // value receiver
	_ error                                       = co.DimensionalityConflictError{}

	_ func(*co.Client) *co.Coordinate                                                 = (*co.Client).GetCoordinate
	_ func(*co.Client, *co.Coordinate) error                                          = (*co.Client).SetCoordinate
	_ func(*co.Client, string)                                                        = (*co.Client).ForgetNode
	_ func(*co.Client) co.ClientStats                                                 = (*co.Client).Stats
	_ func(*co.Client, string, *co.Coordinate, time.Duration) (*co.Coordinate, error) = (*co.Client).Update
	_ func(*co.Client, *co.Coordinate) time.Duration                                  = (*co.Client).DistanceTo

	_ func(*co.Coordinate) *co.Coordinate                                      = (*co.Coordinate).Clone
	_ func(*co.Coordinate) bool                                                = (*co.Coordinate).IsValid
	_ func(*co.Coordinate, *co.Coordinate) bool                                = (*co.Coordinate).IsCompatibleWith
	_ func(*co.Coordinate, *co.Config, float64, *co.Coordinate) *co.Coordinate = (*co.Coordinate).ApplyForce
	_ func(*co.Coordinate, *co.Coordinate) time.Duration                       = (*co.Coordinate).DistanceTo

	_ func(int, *co.Config) ([]*co.Client, error)               = co.GenerateClients
	_ func(int, time.Duration) [][]time.Duration                = co.GenerateLine
	_ func(int, time.Duration) [][]time.Duration                = co.GenerateGrid
	_ func(int, time.Duration, time.Duration) [][]time.Duration = co.GenerateSplit
	_ func(int, time.Duration) [][]time.Duration                = co.GenerateCircle
	_ func(int, time.Duration, time.Duration) [][]time.Duration = co.GenerateRandom
	_ func([]*co.Client, [][]time.Duration, int)                = co.Simulate
	_ func([]*co.Client, [][]time.Duration) co.Stats            = co.Evaluate
)

// ---------------------------------------------------------------------------
// What only a running program can check.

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
	typedConstants()
	_ = configLiteral
	memberLiterals()
	queryLiterals()
	keyLiterals()
	previousNodeLiteral()
	coordinateLiterals()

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
