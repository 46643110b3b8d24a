package client

import (
	"time"

	"github.com/hashicorp/logutils"
)

// A StreamHandle names a stream for [RPCClient.Stop].
type StreamHandle uint64

// Stream sends the events that match filter, such as "*" or "member-join,user:deploy", to ch.
// An event is dropped if ch is full. The client closes ch when the stream ends or fails to start.
func (c *RPCClient) Stream(filter string, ch chan<- map[string]any) (StreamHandle, error) {
	return subscribe(c, "stream", fields{"Type": filter}, func(event map[string]any) bool {
		offer(ch, event)
		return true
	}, func() { closeIfSet(ch) })
}

// Monitor is like Stream for the agent's log lines of level and above. The agent allows one
// monitor for each client.
func (c *RPCClient) Monitor(level logutils.LogLevel, ch chan<- string) (StreamHandle, error) {
	return subscribe(c, "monitor", fields{"LogLevel": level}, func(line struct{ Log string }) bool {
		offer(ch, line.Log)
		return true
	}, func() { closeIfSet(ch) })
}

// Stop ends a stream or a monitor, and closes its channel.
func (c *RPCClient) Stop(handle StreamHandle) error {
	c.forget(uint64(handle))
	return c.call("stop", fields{"Stop": handle}, nil)
}

// QueryParam describes a query. Only Name is required.
type QueryParam struct {
	FilterNodes []string          // only these members are asked
	FilterTags  map[string]string // only members whose tags match these regular expressions
	RequestAck  bool              // members confirm that the query has arrived
	RelayFactor uint8             // the number of other members that pass on a copy of each answer
	Timeout     time.Duration     // zero lets the agent choose
	Name        string
	Payload     []byte
	AckCh       chan<- string       // gets the names of the members that confirm
	RespCh      chan<- NodeResponse // gets the answers
}

// A NodeResponse is one member's answer to a query.
type NodeResponse struct {
	From    string
	Payload []byte
}

// Query returns when the agent has sent the query. An ack or an answer is dropped if its channel
// is full. The client closes both channels when the query ends or fails to start.
func (c *RPCClient) Query(params *QueryParam) error {
	p := *params
	body := fields{
		"FilterNodes": p.FilterNodes, "FilterTags": p.FilterTags, "RequestAck": p.RequestAck,
		"RelayFactor": p.RelayFactor, "Timeout": p.Timeout, "Name": p.Name, "Payload": p.Payload,
	}
	type record struct {
		Type string
		NodeResponse
	}
	_, err := subscribe(c, "query", body, func(r record) bool {
		switch r.Type {
		case "ack":
			offer(p.AckCh, r.From)
		case "response":
			offer(p.RespCh, r.NodeResponse)
		}
		return r.Type != "done"
	}, func() {
		closeIfSet(p.AckCh)
		closeIfSet(p.RespCh)
	})
	return err
}

// subscribe starts a request whose bodies have the type T. A body of another type ends it.
func subscribe[T any](c *RPCClient, command string, body fields, handle func(T) (more bool), end func()) (StreamHandle, error) {
	seq, err := c.start(command, body, &request{end: end, handle: func(raw []byte) bool {
		var record T
		return c.decode(raw, &record) == nil && handle(record)
	}})
	if err != nil {
		c.forget(seq)
		return 0, err
	}
	return StreamHandle(seq), nil
}

// offer drops v if ch is full or nil, because one slow reader must not delay all replies.
func offer[T any](ch chan<- T, v T) {
	select {
	case ch <- v:
	default:
	}
}

func closeIfSet[T any](ch chan<- T) {
	if ch != nil {
		close(ch)
	}
}
