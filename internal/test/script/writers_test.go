package script

import "testing"

// namedTest is a test of another name, which records that it has failed.
type namedTest struct {
	testing.TB
	name   string
	failed bool
}

func (t *namedTest) Name() string          { return t.name }
func (t *namedTest) Errorf(string, ...any) { t.failed = true }

func TestAWriterThatMakeGoldenWouldSkipFails(t *testing.T) {
	for name, wantFailure := range map[string]bool{
		"TestProtocol":        false,
		"TestProtocol/refute": false,
		"TestProtocols":       true,
		"TestProto":           true,
	} {
		writer := &namedTest{TB: t, name: name}
		Rewrites(writer)
		if writer.failed != wantFailure {
			t.Errorf("%s has failed: %v", name, writer.failed)
		}
	}
}
