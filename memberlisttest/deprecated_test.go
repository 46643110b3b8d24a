package memberlisttest_test

//lint:file-ignore SA1019 These tests hold what the deprecated names promise.

import (
	"testing"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestRecordedEventsHaveKindAndNode(t *testing.T) {
	var events memberlisttest.Events
	n := &memberlist.Node{Name: "a"}
	events.NotifyUpdate(n)
	e := events.About("a")[0]
	if e.Kind != memberlist.NodeUpdate || e.Node != n || e.NodeEvent != (memberlist.NodeEvent{Event: memberlist.NodeUpdate, Node: n}) {
		t.Errorf("kind %v, node %v, NodeEvent %v", e.Kind, e.Node, e.NodeEvent)
	}
}

func TestBothLiteralsOfAnEventPrintAlike(t *testing.T) {
	n := &memberlist.Node{Name: "a", State: memberlist.StateLeft}
	for _, e := range []memberlisttest.Event{
		{Kind: memberlist.NodeLeave, Node: n},
		{NodeEvent: memberlist.NodeEvent{Event: memberlist.NodeLeave, Node: n}},
	} {
		if got := e.String(); got != "leave a" {
			t.Errorf("%#v prints as %q", e, got)
		}
	}
}
