package view

import (
	"fmt"
	"testing"

	"github.com/swimguard/memberlist/view/internal/core"
	"github.com/swimguard/memberlist/view/internal/state"
)

func TestOwnersLeaveOutMembersOnStandby(t *testing.T) {
	members := []*state.Member{{Name: "c", Standby: true}, {Name: "b"}, {Name: "a", Standby: true}}
	v := newView(&core.Rights{State: &state.State{Members: members, Leader: members[1]}})
	if got := fmt.Sprint(v.Standby, v.Owners("key", 3), v.Owners(Leadership, 0)); got != "[a c] [b] []" {
		t.Error(got)
	}
}
