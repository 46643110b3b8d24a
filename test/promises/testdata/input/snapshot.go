// This program runs inside a release. It lets members write snapshots into the folder that is its argument,
// and prints what each of them knew in the end.
package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/swimguard/memberlist/serf"
)

func main() {
	contents := map[string]any{}
	for file, living := range map[string][]string{"snapshot": {"stays", "name with spaces"}, "snapshot-cut-off": nil} {
		contents[file] = write(filepath.Join(os.Args[1], file), living)
	}
	must(json.NewEncoder(os.Stdout).Encode(contents))
}

// write runs a cluster in which one member leaves, one fails, and the living ones stay.
func write(path string, living []string) map[string]any {
	self := start("self", path)
	nodes := map[string]*serf.Serf{}
	for _, name := range append([]string{"leaves", "fails"}, living...) {
		nodes[name] = start(name, "")
		defer nodes[name].Shutdown()
		_, err := nodes[name].Join([]string{address(self)}, false)
		must(err)
		await(self, name, serf.StatusAlive)
	}
	alive := map[string]string{"self": address(self)}
	for _, name := range living {
		alive[name] = address(nodes[name])
	}
	content := map[string]any{"Alive": alive, "Failed": map[string]string{"fails": address(nodes["fails"])}}
	for range 11 { // the three clocks must differ
		must(self.UserEvent("deploy", nil, false))
	}
	for range 7 {
		_, err := self.Query("uptime", nil, nil)
		must(err)
	}
	must(nodes["leaves"].Leave())
	await(self, "leaves", serf.StatusLeft)
	must(nodes["fails"].Shutdown())
	await(self, "fails", serf.StatusFailed)
	must(self.Shutdown())
	for field, stat := range map[string]string{"Clock": "member_time", "EventClock": "event_time", "QueryClock": "query_time"} {
		next, err := strconv.Atoi(self.Stats()[stat])
		must(err)
		content[field] = next - 1
	}
	return content
}

func start(name, snapshot string) *serf.Serf {
	c := serf.DefaultConfig()
	c.NodeName, c.SnapshotPath, c.LogOutput = name, snapshot, io.Discard
	c.MemberlistConfig.BindAddr, c.MemberlistConfig.BindPort, c.MemberlistConfig.LogOutput = "127.0.0.1", 0, io.Discard
	node, err := serf.Create(c)
	must(err)
	return node
}

func address(node *serf.Serf) string {
	return fmt.Sprintf("%v:%d", node.LocalMember().Addr, node.LocalMember().Port)
}

func await(node *serf.Serf, name string, status serf.MemberStatus) {
	deadline := time.Now().Add(2 * time.Minute)
	for !slices.ContainsFunc(node.Members(), func(m serf.Member) bool { return m.Name == name && m.Status == status }) {
		if time.Now().After(deadline) {
			log.Fatalf("%s does not become %v", name, status)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
