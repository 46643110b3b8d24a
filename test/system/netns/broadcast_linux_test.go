package netns

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/broadcast"
)

var cacheMemberFlag = flag.Int("cache.member", 0, "internal: run the member of TestBroadcastRollout on the host with this number")

const (
	cacheMembers = 16
	cacheKeys    = 1024 * cacheMembers // so many that no later write hides a lost message
	cachePause   = cacheMembers * time.Second / 50
	staleAfter   = 10 * time.Second
)

func TestBroadcastRollout(t *testing.T) {
	if *mode != modeFull {
		t.Skip("run by `make netns`")
	}
	nw := newNetwork(t, cacheMembers, onlyIPv4)
	database := filepath.Join(t.TempDir(), "database")
	if err := os.WriteFile(database, make([]byte, 8*cacheKeys), 0o600); err != nil {
		t.Fatal(err)
	}
	start := func(h *host, seed int) {
		h.launch(h.ns, "/proc/self/exe", []string{fmt.Sprint("-cache.member=", h.number), database, ip4(seed)})
	}
	for _, h := range nw.hosts {
		start(h, 1)
	}
	nw.know(time.Minute, nw.hosts, nw.everybody())
	lossy := nw.hosts[4]
	const loss = "meta l4proto { tcp, udp } numgen random mod 100 < 70"
	lossy.dropIn(loss)
	lossy.dropOut(loss)
	nw.watch(0, 5*time.Second)
	for _, h := range nw.hosts {
		h.leave()
		h.pass() // the lossy member's replacement has a good link
		start(h, (h.number+cacheMembers-2)%cacheMembers+1)
	}
	nw.know(time.Minute, nw.hosts, nw.everybody())
	nw.watch(0, staleAfter+time.Second)
	for _, kind := range []string{"stale", "missed"} {
		if found := nw.log.since(0, kind, nil, lossy); len(found) > 0 {
			t.Errorf("%d times %s, first on %s about %s", len(found), kind, found[0].on, found[0].Name)
		}
	}
	sent := len(nw.log.since(0, "sent", nil))
	t.Log(sent, "messages")
	if sent < 1000 {
		t.Error("want at least 1,000 messages")
	}
}

// runCacheMember caches a file that has the time of the last write for each key. It never returns.
func runCacheMember(number int) {
	must := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	database, err := os.OpenFile(flag.Arg(0), os.O_RDWR, 0)
	must(err)
	var mu sync.Mutex
	load := func(into []byte, from, to int) {
		mu.Lock()
		defer mu.Unlock()
		_, err := database.ReadAt(into[8*from:8*to], int64(8*from))
		must(err)
	}
	cache, truth := make([]byte, 8*cacheKeys), make([]byte, 8*cacheKeys)
	order := binary.BigEndian
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	c := memberlist.DefaultLANConfig()
	c.Name, c.BindAddr = (&host{number: number}).name(), ip4(number)
	c.Events = printedEvents{}
	bus, err := broadcast.Create(c, broadcast.Options{
		Receive: func(_ string, msg []byte) {
			key := int(order.Uint32(msg))
			load(cache, key, key+1)
		},
		Missed: func(from string) {
			printEvent("missed", from, "")
			load(cache, 0, cacheKeys)
		},
	})
	must(err)
	load(cache, 0, cacheKeys)
	for {
		if _, err := bus.Memberlist().Join(flag.Args()[1:]); err == nil {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	write := func() {
		time.Sleep(cachePause)
		now := time.Now().UnixNano()
		key := int(now/int64(cachePause)*cacheMembers%cacheKeys) + number - 1
		_, err := database.WriteAt(order.AppendUint64(nil, uint64(now)), int64(8*key))
		must(err)
		load(cache, key, key+1)
		must(bus.Send(order.AppendUint32(nil, uint32(key))))
		printEvent("sent", "", "")
	}
	for len(stop) == 0 {
		write()
		load(truth, 0, cacheKeys)
		mu.Lock()
		for key := range cacheKeys {
			written := order.Uint64(truth[8*key:])
			if written != order.Uint64(cache[8*key:]) && time.Since(time.Unix(0, int64(written))) > staleAfter {
				printEvent("stale", fmt.Sprint("a key of host ", key%cacheMembers+1), "")
			}
		}
		mu.Unlock()
	}
	if err := bus.Memberlist().Leave(5 * time.Second); err != nil {
		log.Print(err) // possible on the lossy link
	}
	write()
	write()
	must(bus.Flush(context.Background()))
	must(bus.Memberlist().Shutdown())
	os.Exit(0)
}
