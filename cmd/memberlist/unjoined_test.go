package main

import (
	"os"
	"testing"
	"time"
)

const notJoined = "has not joined its seeds"

func TestMessagesAreRefusedBeforeTheFirstJoin(t *testing.T) {
	withEmptyCluster(t, func(c *cluster) {
		c.start("a", "-join=10.0.0.2")
		for range 2 {
			c.check("event deploy", exitNo, notJoined)
			c.check("query uptime", exitNo, notJoined)
			c.check("forget -force x", exitOK, "by this member only", notJoined)
			time.Sleep(5 * time.Minute)
		}
		c.start("b")
		time.Sleep(2 * time.Minute)
		c.check("event deploy", exitOK, "2 members")
		c.check("query uptime", exitOK, "2 of 2")

		c.check("leave -agent http://b", exitOK)
		time.Sleep(time.Minute)
		c.check("event deploy", exitOK, "1 member")
	})
}

func TestMessageRightAfterAStartWaitsForTheJoin(t *testing.T) {
	withEmptyCluster(t, func(c *cluster) {
		c.start("b")
		c.start("a", "-join=10.0.0.1")
		c.check("query uptime", exitOK, "2 of 2")
	})
}

func TestFirstMemberSendsMessages(t *testing.T) {
	for _, flags := range [][]string{nil, {"-join=10.0.0.1"}} {
		withEmptyCluster(t, func(c *cluster) {
			c.start("a", flags...)
			c.check("event deploy", exitOK, "1 member")
		})
	}
	withEmptyCluster(t, func(c *cluster) {
		c.start("a", "-join=10.0.0.1,10.0.0.2")
		time.Sleep(59 * time.Second)
		c.check("event deploy", exitNo, notJoined)
		time.Sleep(6 * time.Second) // seeds.Follow begins after 2 s, and decides every 2 s
		c.check("event deploy", exitOK, "1 member")
	})
}

func TestMemberWhoseSeedsHaveNoAddressSendsNoMessage(t *testing.T) {
	for _, seed := range []string{"typo.invalid", "file:missing", "file:empty"} {
		withEmptyCluster(t, func(c *cluster) {
			os.WriteFile("empty", nil, 0o600)
			c.start("a", "-join="+seed)
			time.Sleep(5 * time.Minute)
			c.check("event deploy", exitNo, notJoined)
		})
	}
}

// A seed that runs, but refuses the join, shows that this agent is not the first member.
func TestMemberThatASeedRefusesSendsNoMessage(t *testing.T) {
	withEmptyCluster(t, func(c *cluster) {
		c.start("b", "-plain")
		c.start("a", "-join=10.0.0.1,10.0.0.2")
		time.Sleep(5 * time.Minute)
		c.check("event deploy -agent http://a", exitNo, notJoined)
	})
}

// DNS names a new pod only after it has started, and may still name the pods before it.
func TestMemberThatBecomesItsOwnSeedSendsMessages(t *testing.T) {
	for _, later := range []string{"10.0.0.1", "10.0.0.1\n10.0.0.2"} {
		withEmptyCluster(t, func(c *cluster) {
			os.WriteFile("seeds", []byte("10.0.0.2"), 0o600)
			c.start("a", "-join=file:seeds")
			time.Sleep(15 * time.Second)
			os.WriteFile("seeds", []byte(later), 0o600)
			time.Sleep(time.Minute)
			c.check("event deploy", exitOK, "1 member")
		})
	}
}
