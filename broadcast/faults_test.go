package broadcast

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/test/testkit"
	"github.com/swimguard/memberlist/memberlisttest"
)

func TestCutIsRepairedInEachSetting(t *testing.T) {
	testkit.Long(t)
	for name, row := range map[string]struct {
		size, seconds int
		in, out       float64
		delay         time.Duration
		edit          func(*memberlist.Config)
	}{
		"two members":   {size: 2, seconds: 20, in: 1, out: 1},
		"inbound":       {size: 4, seconds: 20, in: 1},
		"outbound":      {size: 4, seconds: 20, out: 1},
		"40 s":          {size: 4, seconds: 40, in: 1, out: 1},
		"WAN":           {4, 10, 1, 1, 150 * time.Millisecond, nil},
		"encryption":    {4, 10, 1, 1, 0, func(c *memberlist.Config) { c.SecretKey = []byte("0123456789abcdef") }},
		"small packets": {4, 10, 1, 1, 0, func(c *memberlist.Config) { c.UDPBufferSize = 400 }},
		"long names":    {4, 10, 1, 1, 0, func(c *memberlist.Config) { c.Name += strings.Repeat("n", 250) }},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, 0, func(c *cluster) {
				for i := range row.size {
					c.members = append(c.members, c.join(c.create(fmt.Sprint("m", i), row.edit)))
				}
				sent := c.traffic(2*time.Second, c.members...)
				c.lose("m1", row.in, row.out)
				sent = append(sent, c.traffic(time.Duration(row.seconds)*time.Second, c.members...)...)
				working := memberlisttest.Faults{Latency: link.Latency + row.delay}
				c.SetLink(memberlisttest.Any, "m1", working)
				c.SetLink("m1", memberlisttest.Any, working)
				time.Sleep(30 * time.Second)
				c.expectAll(sent, c.members...)
			})
		})
	}
}

func TestLongPartitionIsReportedWithin30s(t *testing.T) {
	testkit.Slow(t)
	outages := []time.Duration{3 * time.Minute, 17 * time.Minute, time.Hour}
	for _, outage := range testkit.Sample(t, outages, outages[:1]) {
		t.Run(outage.String(), func(t *testing.T) {
			inCluster(t, 4, func(c *cluster) {
				c.Partition([]string{"m0", "m1"})
				c.must(c.members[0].Send(nil))
				c.must(c.members[2].Send(nil))
				time.Sleep(outage)
				c.Heal()
				time.Sleep(30 * time.Second)
				c.expect(c.members[1], "m0:", "m2")
				c.expect(c.members[3], "m2:", "m0")
			})
		})
	}
}

func TestFlappingMemberCausesNoFlush(t *testing.T) {
	testkit.Long(t)
	inCluster(t, 4, func(c *cluster) {
		var sent []string
		for range 6 {
			c.Partition([]string{"m2"})
			sent = append(sent, c.traffic(12*time.Second, c.members...)...)
			c.Heal()
			sent = append(sent, c.traffic(10*time.Second, c.members...)...)
		}
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members...)
	})
}

func TestSenderRestartsWhileAReceiverIsCutOff(t *testing.T) {
	inCluster(t, 4, func(c *cluster) {
		c.Partition([]string{"m1"})
		var sent []string
		for range 5 {
			sent = append(sent, c.traffic(time.Second, c.members[3])...)
			c.must(c.members[3].Memberlist().Shutdown())
			c.members[3] = c.join(c.create("m3", nil))
		}
		c.Heal()
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members...)
	})
}

func TestPausedMemberCatchesUp(t *testing.T) {
	testkit.Slow(t)
	inCluster(t, 4, func(c *cluster) {
		c.Pause("m3")
		sent := c.traffic(25*time.Second, c.members[:3]...)
		c.Resume("m3")
		time.Sleep(30 * time.Second)
		c.expectAll(sent, c.members...)
	})
}

func TestFlushWaitsBeforeTheCoreHasSeenAJoin(t *testing.T) {
	inCluster(t, 2, func(c *cluster) {
		job := c.create("job", nil)
		c.must(job.Send(nil))
		time.Sleep(100 * time.Millisecond)
		c.join(job)
		synctest.Wait()
		job.setMembers(nil, nil) // as if sendLoop had not run yet
		job.hasEvent.Store(true)
		c.must(job.Flush(c.t.Context()))
		c.must(job.Memberlist().Shutdown())
		time.Sleep(30 * time.Second)
		c.expectAll([]string{"job:"}, c.members...)
	})
}
