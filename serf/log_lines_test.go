package serf

import (
	"testing"
	"time"
)

// test/compat/serfagent compares the lines of this file with those of Serf's agent.

func TestOnlyShutdownWithoutLeaveWarns(t *testing.T) {
	const warning = "[WARN] serf: Shutdown without a Leave\n"
	run(t, func(c cluster) {
		abrupt := c.start("abrupt")
		abrupt.Shutdown()
		abrupt.Shutdown()
		c.equal("without Leave", abrupt.logged(warning), 1)

		polite := c.start("polite")
		c.must(polite.Leave())
		polite.Shutdown()
		c.equal("after Leave", polite.logged(warning), 0)

		failed := new(node)
		conf := c.config("failed")
		conf.LogOutput = failed
		conf.MemberlistConfig.SecretKey = []byte("short")
		c.equal("Create fails", errorOf(Create(conf)) != nil, true)
		c.equal("after a failed Create", failed.logged(warning), 0)
	})
}

func TestLinesAboutANameConflict(t *testing.T) {
	const own = "[ERR] serf: Node name conflicts with another node at "
	run(t, func(c cluster) {
		nodes := c.form(2)
		twin := c.start("twin", named("n0"))
		first, second := nodes[0].address()[0], twin.address()[0]
		c.join(twin, nodes[1])
		c.join(twin, nodes[0])
		pass(time.Minute)
		c.equal("the owner", nodes[0].logged(own+second), 1)
		c.equal("the twin", twin.logged(own+first), 1)
		c.equal("the twin about itself", twin.logged(own+second), 0)
		c.equal("a third member", nodes[1].logged("[WARN] serf: Name conflict for 'n0' both "+first+" and "+second), 1)
	})
}

func TestLineAboutAReconnect(t *testing.T) {
	run(t, func(c cluster) {
		nodes := c.form(2)
		nodes[1].Shutdown()
		pass(4 * time.Minute)
		c.equal("reconnects", nodes[0].logged("[INFO] serf: attempting reconnect to n1 "+nodes[1].address()[0]), 1)
		c.equal("rejoins", nodes[0].logged("previously known"), 0)
	})
}

func TestLinesAboutARejoin(t *testing.T) {
	const size = 6
	for _, survivors := range []int{0, 1} {
		run(t, func(c cluster) {
			snapshots := withSnapshots(t)
			nodes := c.form(size, snapshots, passive)
			for _, n := range nodes[:size-survivors] {
				n.Shutdown()
			}
			again := c.start("n0", snapshots, passive)
			pass(4 * time.Minute)
			c.equal("attempts", again.logged("[INFO] serf: Attempting re-join to previously known node: n5: "), 1)
			c.equal("successes", again.logged("[INFO] serf: Re-joined to previously known node: n5: "), survivors)
			c.equal("this library's own line", again.logged("Joined the former member n5"), survivors)
			c.equal("warnings", again.logged("[WARN] serf: Failed to re-join any previously known node"), 1-survivors)
		})
	}
}
