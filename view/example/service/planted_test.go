package service

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/test/plantfault"
	"github.com/swimguard/memberlist/internal/test/testkit"
)

func TestPlantedFaultsFailTheTestsOfThePage(t *testing.T) {
	testkit.Long(t)
	faults := []struct {
		plantfault.Edit
		test, failure string
	}{
		{plantfault.Edit{
			Fault: "a wrong seed port",
			File:  "service_test.go",
			Old:   "source, err := seeds.Parse(",
			New:   `for i := 0; isPlanted && i < len(join); i++ { join[i] = join[i][:len(join[i])-1] + "7" }; source, err := seeds.Parse(`,
		}, "TestJoinAndLeave", "n2 cannot join"},
		{plantfault.Edit{
			Fault: "no Leave",
			File:  "service_test.go",
			Old:   "return errors.Join(s.list.Leave(",
			New:   "if isPlanted { return s.list.Shutdown() }; return errors.Join(s.list.Leave(",
		}, "TestJoinAndLeave", "n3 is dead, but should have left"},
		{plantfault.Edit{
			Fault: "the store ignores fencing tokens",
			File:  "fencing_test.go",
			Old:   "if token < s.highest {",
			New:   "if token < s.highest && !isPlanted {",
		}, "TestStoreRefusesAnOldLeader", "the store has accepted"},
	}
	var edits []plantfault.Edit
	for _, f := range faults {
		edits = append(edits, f.Edit)
	}
	program := plantfault.Build(t, ".", edits)
	for _, f := range faults {
		const runs = 10
		cmd := exec.CommandContext(t.Context(), program, fmt.Sprint("-test.count=", runs), "-test.run=^"+f.test+"$")
		cmd.Env = append(os.Environ(), plantfault.Variable+"="+f.Fault)
		out, _ := cmd.CombinedOutput() // the program must fail, and its output says how
		if got := strings.Count(string(out), f.failure); got != runs {
			t.Errorf("%s: %d of %d runs say %q:\n%s", f.Fault, got, runs, f.failure, out)
		}
	}
}
