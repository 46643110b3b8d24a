package main

import "testing"

func TestHandlerForTroubleNeedsAChoiceOfMap(t *testing.T) {
	const line = "agent -print-config -socket off -bind 127.0.0.1:0 -on user=http://127.0.0.1:1/ "
	c := &cluster{t: t}
	c.check(line+"-on trouble=http://127.0.0.1:1/", exitUsage, "-on #2", "-map always")
	c.check(line+"-on recovered=http://127.0.0.1:1/", exitUsage, "-on #2", "-map always")
	c.check(line+"-on trouble=http://127.0.0.1:1/ -map always", exitOK)
	c.check(line+"-on trouble=http://127.0.0.1:1/ -map on-demand", exitOK, "warning: a handler waits for trouble")
	c.check(line+"-on http://127.0.0.1:1/", exitOK)
}

func TestPlainAgentRefusesAHandlerThatCannotRun(t *testing.T) {
	const line = "agent -print-config -socket off -bind 127.0.0.1:0 -plain -on member-join=http://127.0.0.1:1/ "
	c := &cluster{t: t}
	c.check(line+"-on user:deploy,query=http://127.0.0.1:1/", exitUsage, "-on #2", "-plain")
	c.check(line+"-on member-reap=http://127.0.0.1:1/", exitUsage, "-on #2", "-plain")
	c.check(line+"-on user,member-failed=http://127.0.0.1:1/", exitOK)
	c.check(line+"-on http://127.0.0.1:1/", exitOK)
}
