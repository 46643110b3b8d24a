package serf

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/serf/coordinate"
	"github.com/swimguard/memberlist/serf/internal/core"
	"github.com/swimguard/memberlist/serf/internal/message"
)

// PingVersion is the byte before the coordinate in an ack.
const PingVersion = message.CoordinateVersion

// coordinates holds the position of this node, and those of the members that it has pinged.
type coordinates struct {
	client *coordinate.Client

	mu     sync.Mutex // leaf
	others map[string]*coordinate.Coordinate
}

func newCoordinates(conf *Config) *coordinates {
	constants := coordinate.DefaultConfig()
	constants.MetricLabels = conf.MetricLabels
	client, _ := coordinate.NewClient(constants) // the default is valid
	return &coordinates{client: client, others: map[string]*coordinate.Coordinate{}}
}

func (c *coordinates) forget(name string) {
	c.client.ForgetNode(name)
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.others, name)
}

// GetCoordinate returns the position of this node. It fails with Config.DisableCoordinates.
func (s *Serf) GetCoordinate() (*coordinate.Coordinate, error) {
	if s.coordinates == nil {
		return nil, errors.New("Coordinates are disabled")
	}
	return s.coordinates.client.GetCoordinate(), nil
}

// GetCachedCoordinate returns the position that a member had when this node last pinged it. Among n
// members that happens once in n ProbeIntervals. The distance between two positions estimates the
// round trip between their members.
func (s *Serf) GetCachedCoordinate(name string) (coord *coordinate.Coordinate, ok bool) {
	c := s.coordinates
	if c == nil {
		return nil, false
	}
	if name == s.conf.NodeName {
		return c.client.GetCoordinate(), true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if coord, ok = c.others[name]; ok {
		coord = coord.Clone()
	}
	return coord, ok
}

func (d delegate) AckPayload() []byte {
	return message.EncodeCoordinate(d.coordinates.client.GetCoordinate())
}

func (d delegate) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, payload []byte) {
	if m, _ := d.member(n.Name); len(payload) == 0 || !m.Live() {
		return
	}
	if err := d.updateCoordinates(n.Name, rtt, payload); err != nil {
		d.meter.Report(meter.SerfRejected, 1)
		d.drop(core.BadCoordinate, fmt.Sprintf("the position of %s: %v", n.Name, err))
	}
}

func (s *Serf) updateCoordinates(name string, rtt time.Duration, payload []byte) error {
	other, err := message.DecodeCoordinate(payload)
	if err != nil {
		return err
	}
	c := s.coordinates
	before := c.client.GetCoordinate()
	after, err := c.client.Update(name, other, rtt)
	if err != nil {
		return err
	}
	s.meter.ReportTime(meter.SerfMoved, before.DistanceTo(after))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.others[name] = other
	return nil
}
