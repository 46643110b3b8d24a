package promises

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const sampleTests = `package p
import ("os"; "testing"; "` + project + `/internal/test/kit")
func TestParallel(t *testing.T) { t.Parallel() }
func TestFirst(t *testing.T) { Start() }
func TestRule(t *testing.T) {
	t.Run("helper", func(t *testing.T) { if Rule != kit.Want { t.Error("other than the helper") } })
	t.Run("data", func(t *testing.T) {
		if want, _ := os.ReadFile("testdata/want"); Rule != string(want) { t.Error("other than the data") }
	})
}
func TestMain(m *testing.M) { Around(m.Run) }
`

// In each case the checkout has rewritten its tests, helpers and testdata, which must not matter.
func TestSuiteFindsBreaks(t *testing.T) {
	const code = `package p
import "time"
const hidden = time.Hour
var Rule = "old"
func Start() {}
func Around(run func() int) { run() }
`
	released := map[string]string{
		"go.mod":                   "module " + project + "\ngo 1.26\n",
		"p.go":                     code,
		"p_test.go":                sampleTests,
		"export_test.go":           "package p\nconst Hidden = hidden\n",
		"testdata/want":            "old",
		"internal/test/kit/kit.go": "package kit\nconst Want = `old`\n",
	}
	sample := func(t *testing.T, changes map[string]string) *tree {
		dir, files := t.TempDir(), maps.Clone(released)
		maps.Copy(files, changes)
		for name, text := range files {
			writeFile(t, dir, name, text)
		}
		return newTree("sample", dir)
	}
	type list = []string
	release := sample(t, nil)
	for _, c := range []struct {
		name       string
		edits      list
		exceptions []exception
		want       list
	}{
		{"changed rule", list{"old", "new"}, nil, list{"than the helper", "than the data"}},
		{"excepted subtest", list{"old", "new"}, []exception{{"test", ".", "TestRule/helper"}}, list{"than the data"}},
		{"excepted panic", list{"{}", "{ panic(1) }"}, []exception{{"test", ".", "TestFirst"}}, nil},
		{"panic", list{"{}", "{ go panic(1); select {} }", "old", "new"}, nil, list{"TestFirst fails", "TestRule fails"}},
		{"hang", list{"{}", "{ time.Sleep(hidden) }", "old", "new"}, nil, list{"timed out", "TestRule fails"}},
		{"nothing runs", list{"{ run() }", "{}"}, nil, list{"found no test"}},
		{"renamed", list{"hidden", "renamed"}, nil, nil},
		{"renamed, and a changed rule", list{"hidden", "renamed", "old", "new"}, nil, list{"than the helper", "than the data"}},
		{"renamed otherwise than today's file says", list{"hidden", "other"}, nil, list{"do not compile"}},
		{"public name renamed", list{"Start", "Begin"}, nil, list{"do not compile", "Start: removed"}},
		{"both renamed", list{"hidden", "renamed", "Start", "Begin"}, nil, list{"do not compile", "Start: removed"}},
		{"omitted file", list{"hidden", "other"}, []exception{{"omit", "export_test.go", ""}}, nil},
		{"today's file", list{"hidden", "renamed"}, []exception{{"today", "export_test.go", ""}}, list{`export_test.go" is stale`}},
		{
			"stale", nil,
			[]exception{{"test", ".", "TestFirst"}, {"test", ".", "TestGone"}, {"test", "gone", "TestA"}, {"omit", "export_test.go", ""}, {"today", "p.go", ""}},
			list{`TestFirst" is stale`, `TestGone" is stale`, `TestA" is stale`, `export_test.go" is stale`, `p.go" is stale`},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := suite{release: release, exceptions: c.exceptions, limit: patience, notices: t.Output()}
			if c.name == "hang" {
				s.limit = 5 * time.Second
			}
			s.code = sample(t, map[string]string{
				"p.go":                     strings.NewReplacer(c.edits...).Replace(code),
				"p_test.go":                "package p\n",
				"moved_test.go":            sampleTests,
				"export_test.go":           "package p\nconst Hidden = renamed\n",
				"testdata/want":            "new",
				"internal/test/kit/kit.go": "package kit\nconst Want = `new`\n",
			})
			err := errors.Join(s.run(t, "."), s.checkExceptions(t, list{"."}))
			if c.want == nil {
				must(t, err)
			}
			for _, want := range c.want {
				if !strings.Contains(fmt.Sprint(err), want) {
					t.Errorf("the result lacks %q: %v", want, err)
				}
			}
		})
	}
}

func TestSuiteTakesOnlyTheFilesThatARenameNeeds(t *testing.T) {
	type files = map[string]string
	sample := func(t *testing.T, all ...files) *tree {
		dir := t.TempDir()
		writeFile(t, dir, "go.mod", "module "+project+"\ngo 1.26\n")
		for _, some := range all {
			for name, text := range some {
				writeFile(t, dir, name, "package "+filepath.Base(filepath.Join("p", filepath.Dir(name)))+"\n"+text)
			}
		}
		return newTree("sample", dir)
	}
	const (
		inner = `import "` + project + `/internal/inner"` + "\n"
		test  = "import \"testing\"\nfunc TestMoved(t *testing.T) {\n}\n"
	)
	release := sample(t, files{
		"p.go":                    "const Rule, old = 1, 1",
		"internal/inner/inner.go": "const Old = 1",
		"old_test.go":             test + "const moved = old",
		"inner_test.go":           inner + "const used = inner.Old + oldHelper",
		"helper_test.go":          "const oldHelper = 1",
		"rule_test.go":            "const rule = Rule",
	})
	renamed := files{
		"p.go":                    "const Rule, renamed = 1, 1",
		"internal/inner/inner.go": "const Renamed = 1",
		"inner_test.go":           inner + "const used = inner.Renamed + newHelper",
		"helper_test.go":          "const newHelper = 1",
		"rule_test.go":            "const rewritten = Rule",
		"unrelated_test.go":       "import \"testing\"\nfunc TestOther(*testing.T) {}",
	}
	for name, tc := range map[string]struct {
		files files
		want  string
	}{
		"renamed file": {files{"renamed_test.go": test + "const moved = renamed"}, "[inner_test.go old_test.go renamed_test.go helper_test.go] <nil>"},
		"deleted file": {nil, "undefined: old"},
		"deleted test": {files{"old_test.go": "const moved = renamed"}, "only 0 of the 1 released tests"},
	} {
		t.Run(name, func(t *testing.T) {
			s := suite{release: release, code: sample(t, renamed, tc.files)}
			_, taken, err := s.buildAfterRenames(t, ".")
			if got := fmt.Sprint(taken, err); !strings.Contains(got, tc.want) {
				t.Errorf("the files taken and the error are %s, want %q", got, tc.want)
			}
		})
	}
}
