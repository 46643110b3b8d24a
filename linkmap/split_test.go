package linkmap

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swimguard/memberlist"
)

func TestBothSidesOfASplitRaiseTheSameAlert(t *testing.T) {
	// The map belongs to the first member, which has declared the last four dead.
	for _, groups := range []string{"aaccbbdd", "bbddaacc"} {
		var members []Member
		for i, group := range strings.Split(groups, "") {
			members = append(members, Member{Name: fmt.Sprint("m", i), Group: group, Since: start})
			if i >= 4 {
				members[i].State = memberlist.StateDead
			}
		}
		m := mapOf(members)
		m.Judge(start)
		var got []string
		for _, a := range m.Judge(start.Add(time.Minute)) {
			got = append(got, a.ID)
		}
		if want := []string{"split a, c b, d"}; !slices.Equal(got, want) {
			t.Errorf("groups %s: alerts %q, want %q", groups, got, want)
		}
	}
}
