package serfrpc

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/hooks"
	"github.com/swimguard/memberlist/internal/human"
	"github.com/swimguard/memberlist/serf"
	"github.com/swimguard/memberlist/status"
)

// record is one of a stream's replies after the first.
type record struct {
	of   *stream
	body fields
}

// open registers a stream for the request r, and calls start. If start fails, it removes the stream
// again.
func (c *client) open(r request, start func(*stream) error) (any, error) {
	if c.streams[r.seq] != nil {
		return nil, fmt.Errorf("a stream has the Seq %d already", r.seq)
	} else if len(c.streams) == maxStreams {
		c.WarnOfLimit(c.conn.RemoteAddr(), "streams and queries of one client", maxStreams)
		return nil, fmt.Errorf("%d streams and queries are open already; stop one", maxStreams)
	}
	s := &stream{seq: r.seq}
	s.ctx, s.stop = context.WithCancel(c.ctx)
	c.streams[s.seq] = s
	err := start(s)
	if err != nil {
		c.end(s)
	}
	return nil, err
}

func (c *client) end(s *stream) {
	s.stop()
	delete(c.streams, s.seq)
}

func (c *client) stop(r request) (any, error) {
	if s := c.streams[r.Stop]; s != nil {
		c.end(s)
	}
	return nil, nil
}

// forward passes each value from a channel to serve as a record, until the channel is closed or the
// stream ends.
func forward[T any](c *client, s *stream, from <-chan T, body func(T) fields) {
	for from != nil {
		select {
		case value, ok := <-from:
			if !ok {
				return
			}
			c.offer(s, body(value))
		case <-s.ctx.Done():
			return
		}
	}
}

func (c *client) offer(s *stream, body fields) {
	select {
	case c.records <- record{s, body}:
	case <-s.ctx.Done():
	}
}

func (c *client) sendRecord(r record) error {
	if r.of.ctx.Err() != nil {
		return nil
	}
	if r.body["Type"] == "done" {
		c.end(r.of)
	}
	return c.send(r.of.seq, r.body, nil)
}

func (c *client) stream(r request) (any, error) {
	return c.open(r, func(s *stream) (err error) {
		c.subscribe()
		s.filter, err = hooks.ParseFilter(r.Type)
		return err
	})
}

func (c *client) sendEvent(e serf.Event) (err error) {
	kind := e.EventType().String()
	topic := ""
	var body fields
	switch e := e.(type) {
	case serf.MemberEvent:
		body = fields{"Event": kind, "Members": memberFields(e.Members)}
	case serf.UserEvent:
		topic = e.Name
		body = fields{"Event": kind, "LTime": e.LTime, "Name": e.Name, "Payload": e.Payload, "Coalesce": e.Coalesce}
	case *serf.Query:
		if !c.wants(kind, e.Name) {
			return nil
		}
		c.lastID++
		c.queries[c.lastID] = e
		delete(c.queries, c.lastID-maxBacklog)
		topic = e.Name
		body = fields{"Event": kind, "LTime": e.LTime, "Name": e.Name, "Payload": e.Payload, "ID": c.lastID}
	}
	for _, s := range c.streams {
		if err == nil && s.filter.Matches(kind, topic) {
			err = c.send(s.seq, body, nil)
		}
	}
	return err
}

// wants reports whether the filter of any stream of c matches an event.
func (c *client) wants(kind, topic string) bool {
	for _, s := range c.streams {
		if s.filter.Matches(kind, topic) {
			return true
		}
	}
	return false
}

func (c *client) respond(r request) (any, error) {
	if q := c.queries[r.ID]; q != nil {
		return nil, q.Respond(r.Payload)
	}
	return nil, fmt.Errorf("no query has the ID %d", r.ID)
}

func (c *client) monitor(r request) (any, error) {
	return c.open(r, func(s *stream) error {
		lines, err := c.OpenLog(s.ctx, r.LogLevel)
		if err == nil {
			c.loops.Go(func() { forward(c, s, lines, logFields) })
		}
		return err
	})
}

func logFields(e status.Event) fields {
	level := strings.Replace(e.Topic, "ERROR", "ERR", 1)
	return fields{"Log": fmt.Sprintf("%s [%s] %s", e.Time.Format("2006/01/02 15:04:05"), level, e.Text)}
}

const maxQueryTimeout = time.Hour

func (c *client) query(r request) (any, error) {
	if rest, internal := strings.CutPrefix(r.Name, serf.InternalQueryPrefix); internal && rest != "ping" {
		return nil, refusal("Queries cannot contain the '_serf_' prefix")
	} else if r.Timeout > maxQueryTimeout {
		return nil, fmt.Errorf("a query waits for %s at most", human.Duration(maxQueryTimeout))
	}
	if err := c.checkJoined(); err != nil {
		return nil, err
	}
	return c.open(r, func(s *stream) error {
		q, err := c.Node.Query(r.Name, r.Payload, &serf.QueryParam{
			FilterNodes: r.FilterNodes, FilterTags: r.FilterTags, RequestAck: r.RequestAck, RelayFactor: r.RelayFactor, Timeout: r.Timeout,
		})
		if err == nil {
			c.loops.Go(func() { c.queryLoop(s, q) })
		}
		return err
	})
}

// queryLoop forwards a query's acks and answers, until the query or the stream ends.
func (c *client) queryLoop(s *stream, q *serf.QueryResponse) {
	defer q.Close()
	reply := func(kind, from string, payload []byte) fields {
		return fields{"Type": kind, "From": from, "Payload": payload}
	}
	var acks sync.WaitGroup
	acks.Go(func() { forward(c, s, q.AckCh(), func(from string) fields { return reply("ack", from, nil) }) })
	forward(c, s, q.ResponseCh(), func(r serf.NodeResponse) fields { return reply("response", r.From, r.Payload) })
	acks.Wait()
	c.offer(s, reply("done", "", nil))
}
