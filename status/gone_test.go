package status

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

func liveHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestCollectorKeepsTheLatestDepartedMembersInLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := memberlisttest.New(memberlisttest.Options{})
		defer network.Close()
		c := memberlist.DefaultLANConfig()
		c.Name, c.Transport, c.LogOutput = "self", network.Transport("self"), io.Discard
		list, err := memberlist.Create(c)
		if err != nil {
			t.Fatal(err)
		}
		defer list.Shutdown()
		s := New(list, Options{Map: MapAlways})
		defer s.Close()
		before := liveHeap()
		for i := range maxGone + 1000 {
			for _, state := range []memberlist.NodeStateType{memberlist.StateAlive, memberlist.StateLeft} {
				s.Publish(s.recordMember(&memberlist.Node{Name: fmt.Sprintf("pod-%04d", i), Addr: net.IPv4(10, 1, 0, byte(i)), Meta: []byte("\xff\x81\xa4role\xa3web"), State: state}))
			}
			time.Sleep(time.Microsecond)
		}
		time.Sleep(20 * time.Second)
		each := (liveHeap() - before) / maxGone
		t.Logf("%d bytes for each departed member", each)
		if all := s.Members(); len(all) != 1+maxGone || all[0].Name != "pod-1000" || each > 1750 {
			t.Errorf("%d members from %s on, with %d bytes each", len(all), all[0].Name, each)
		}
	})
}

func TestDepartedMembersDoNotSlowTheCollector(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := memberlisttest.NewCluster(t, 0, func(c *memberlist.Config) { c.LogOutput = io.Discard })
		s := New(cluster.Add("self"), Options{Map: MapAlways})
		defer s.Close()
		for i := range 1000 {
			for _, state := range []memberlist.NodeStateType{memberlist.StateAlive, memberlist.StateLeft} {
				s.recordMember(&memberlist.Node{Name: fmt.Sprint("pod-", i), Addr: net.IPv4(10, 1, 0, byte(i)), State: state})
			}
		}
		time.Sleep(10 * time.Second)
		for second := range 10 {
			before := s.collector.judgement.Load()
			time.Sleep(time.Second)
			synctest.Wait()
			if s.collector.judgement.Load() == before {
				t.Fatalf("with 1,000 departed members, the map was not judged in second %d; want once a second", second)
			}
		}
	})
}
