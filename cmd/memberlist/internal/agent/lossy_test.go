package agent

import "testing"

func TestKeepLossyMembersReachesTheConfig(t *testing.T) {
	withTerminals(t, func(t *testing.T, open openFunc) {
		if open("a", "").o.Config.KeepLossyMembers || !open("b", "-keep-lossy-members").o.Config.KeepLossyMembers {
			t.Error("KeepLossyMembers does not follow the flag")
		}
	})
}
