package netns

import (
	"fmt"
	"slices"
	"testing"

	"github.com/anishathalye/porcupine"
)

// viewOp is what a member of a group with views has done between two instants. The instants are
// nanoseconds on the host's monotonic clock, which all namespaces share.
type viewOp struct {
	Kind         viewOpKind
	Process      string // one run of a member
	Key          string
	Token        uint64
	Value        int    `json:",omitempty"`
	View         string `json:",omitempty"`
	Call, Return int64
}

type viewOpKind string

const (
	opHolds viewOpKind = "holds" // Owns has returned true, or a function of Lead or Own runs within its lease
	opAdds  viewOpKind = "adds"  // the process has read the counter of Key, and the store has taken the next Value
	opSees  viewOpKind = "sees"  // Views has given View; Key is its epoch and number
)

// viewState is the state of one key, for one kind of operation.
type viewState struct {
	holder  string
	earlier uint64 // the highest token before this holder
	highest uint64
	counter int
	view    string
}

// viewModel says that a key has one holder at a time, that each new holder has a higher token than all
// earlier ones, that no addition is lost, and that a number names one view.
//
// Two holders at once appear as A, B and A again, and then A's token is too low. The store does not hide
// that, because it has no say in opHolds. It also takes any value from any process with the highest token.
var viewModel = porcupine.Model{
	Init: func() any { return viewState{} },
	Step: func(state, input, _ any) (bool, any) {
		s, op := state.(viewState), input.(viewOp)
		if op.Kind == opSees {
			return s.view == "" || s.view == op.View, viewState{view: op.View}
		}
		if op.Process != s.holder {
			s.holder, s.earlier = op.Process, s.highest
		}
		s.highest = max(s.highest, op.Token)
		if op.Kind == opAdds {
			s.counter++
		}
		return op.Token > s.earlier && op.Value == s.counter, s
	},
}

// viewBreaches returns a text for each kind and key that Porcupine cannot linearize.
func viewBreaches(history []viewOp) (breaches []string) {
	parts := map[string][]porcupine.Operation{}
	for _, op := range history {
		name := fmt.Sprintf("%s %q", op.Kind, op.Key)
		parts[name] = append(parts[name], porcupine.Operation{Input: op, Call: op.Call, Return: op.Return})
	}
	for name, ops := range parts {
		if !porcupine.CheckOperations(viewModel, ops) {
			breaches = append(breaches, name+" has no linearization. "+whereStuck(ops))
		}
	}
	slices.Sort(breaches)
	return breaches
}

// whereStuck shows the operations around the end of the longest linearization.
func whereStuck(ops []porcupine.Operation) string {
	const shown = 4
	_, info := porcupine.CheckOperationsVerbose(viewModel, ops, 0)
	var longest []int
	for _, order := range info.PartialLinearizations()[0] {
		if len(order) > len(longest) {
			longest = order
		}
	}
	text := "After"
	for _, i := range longest[max(0, len(longest)-shown):] {
		text += fmt.Sprintf("\n\t%+v", ops[i].Input)
	}
	text += "\nthese remain:"
	for i, n := 0, 0; i < len(ops) && n < shown; i++ {
		if !slices.Contains(longest, i) {
			text += fmt.Sprintf("\n\t%+v", ops[i].Input)
			n++
		}
	}
	return text
}

func TestViewModelRefusesEachBreach(t *testing.T) {
	holds := func(process string, token uint64, call, ret int64) viewOp {
		return viewOp{Kind: opHolds, Process: process, Token: token, Call: call, Return: ret}
	}
	adds := func(process string, token uint64, value int, call, ret int64) viewOp {
		return viewOp{Kind: opAdds, Process: process, Token: token, Value: value, Call: call, Return: ret}
	}
	before := []viewOp{
		holds("a", 5, 10, 11), adds("a", 5, 1, 12, 13),
		holds("b", 7, 20, 21), adds("b", 7, 2, 22, 23),
		{Kind: opSees, Process: "a", Key: "1", View: "a b"},
	}
	for _, c := range []struct {
		name     string
		next     viewOp
		breaches int
	}{
		{"a key returns with a higher token", holds("a", 8, 30, 31), 0},
		{"a process stops inside Owns", holds("a", 5, 15, 31), 0},
		{"a new holder counts on", adds("c", 8, 3, 30, 31), 0},
		{"two holders at once", holds("a", 5, 30, 31), 1},
		{"a new holder with a lower token", holds("c", 6, 30, 31), 1},
		{"two holders of one token", holds("c", 7, 30, 31), 1},
		{"two writers with one token", adds("c", 7, 3, 30, 31), 1},
		{"a lost addition", adds("b", 7, 2, 22, 31), 1},
		{"two views with one number", viewOp{Kind: opSees, Process: "b", Key: "1", View: "b"}, 1},
	} {
		if got := viewBreaches(append(slices.Clone(before), c.next)); len(got) != c.breaches {
			t.Errorf("%s: want %d breaches, got %q", c.name, c.breaches, got)
		}
	}
}
