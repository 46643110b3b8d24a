package view_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/status/viewstatus"
)

// The voter hears the group, but the group does not hear it, and replaces no voter while only two members remain.
func TestLeaveOfAVoterWaitsWhileTheGroupMakesProgress(t *testing.T) {
	for _, want := range []error{nil, context.Canceled, memberlist.ErrTimeout} {
		inBubble(t, 3, func(c *cluster) {
			c.boot(3)
			voter, result := c.pick(viewstatus.RoleVoter, 1)[0], make(chan error, 1)
			ctx, cancel := context.WithCancel(c.Context())
			defer cancel()
			c.setLoss(voter, 0, 1)
			go func() { result <- voter.Leave(ctx) }()
			time.Sleep(time.Second)
			c.pick(viewstatus.RoleCoordinator, 1)[0].SetStandby(true)
			time.Sleep(3*lease - 900*ms)
			if len(result) > 0 {
				c.Fatal("Leave has returned: ", <-result)
			}
			switch want {
			case nil:
				c.setLoss(voter, 0, 0)
			case context.Canceled:
				cancel()
			}
			if err := next(c, result); !errors.Is(err, want) {
				c.Errorf("%v, want %v", err, want)
			}
		})
	}
}

func TestErrorOfLeaveSaysWhetherAVoteIsLeftBehind(t *testing.T) {
	const advice = "still holds a vote"
	inBubble(t, 4, func(c *cluster) {
		c.boot(4)
		voter, plain := c.pick(viewstatus.RoleCoordinator, 1)[0], c.pick(viewstatus.RoleMember, 1)[0]
		c.kill(c.pick(viewstatus.RoleVoter, 2)...)
		for _, m := range []*member{plain, voter} {
			ctx, cancel := context.WithTimeout(c.Context(), time.Second)
			defer cancel()
			if err := m.Leave(ctx); err != context.DeadlineExceeded || c.logged(advice) != (m == voter) {
				c.Errorf("%s: %v; the log has the advice: %v", m.Status().Role, err, c.logged(advice))
			}
			if err := m.Leave(c.Context()); !errors.Is(err, memberlist.ErrTimeout) || strings.Contains(err.Error(), advice) != (m == voter) {
				c.Errorf("%s: %v", m.Status().Role, err)
			}
		}
	})
}
