package linkmap_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/linkmap"
	"github.com/swimguard/memberlist/memberlisttest"
)

// One round of collecting and judging, after a rack has failed. To keep the example short, only a1 really runs.
func Example() {
	network := memberlisttest.New(memberlisttest.Options{})
	defer network.Close()
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.Transport, conf.LogOutput = "a1", network.Transport("a1"), io.Discard
	list, err := memberlist.Create(conf)
	if err != nil {
		log.Fatal(err)
	}
	defer list.Shutdown()

	// Whenever the members change. A real program gets them from list.Subscribe.
	now := time.Now()
	m := linkmap.New(now, linkmap.Options{Self: "a1"})
	m.SetMembers([]linkmap.Member{
		{Name: "a1", Group: "rack-a", State: memberlist.StateAlive, Since: now.Add(-time.Hour)},
		{Name: "a2", Group: "rack-a", State: memberlist.StateAlive, Since: now.Add(-time.Hour)},
		{Name: "a3", Group: "rack-a", State: memberlist.StateAlive, Since: now.Add(-time.Hour)},
		{Name: "b1", Group: "rack-b", State: memberlist.StateDead, Since: now},
		{Name: "b2", Group: "rack-b", State: memberlist.StateDead, Since: now},
	})

	// Ten times a second.
	for _, request := range m.Requests(time.Now()) {
		got := request.Send(context.Background(), list)
		m.Handle(time.Now(), request, got) // also if it is empty
	}

	// Every few seconds.
	m.Judge(time.Now())
	for _, finding := range m.Findings() {
		fmt.Println(finding.Kind, finding.Where, finding.Symptom)
	}
	// Output: group [rack-b] down
}
