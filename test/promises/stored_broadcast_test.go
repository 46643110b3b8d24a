package promises

import (
	"path/filepath"
	"strings"
	"testing"
)

func writeBroadcasts(t *testing.T, tr *tree, dir string, _ *content) {
	runPacketTest(t, tr, "TestRecord", dir)
}

func openBroadcasts(t *testing.T, tr *tree, dir string, _ content) {
	runPacketTest(t, tr, "TestReplay", dir)
}

// Today's code and the release understand each other. The stored packets are checked here too, so
// that a change of package broadcast needs only this test, which builds no command.
func TestBroadcastPackets(t *testing.T) {
	release, ours := theRelease(t), t.TempDir()
	writeBroadcasts(t, today, ours, nil)
	theirs, err := filepath.Abs(filepath.Join("testdata", release.name))
	must(t, err)
	t.Run("from the release", func(t *testing.T) { openBroadcasts(t, today, theirs, content{}) })
	t.Run("to the release", func(t *testing.T) { openBroadcasts(t, release, ours, content{}) })
}

// runPacketTest runs a test of testdata/broadcast on the code of the tree, with the recording in dir.
func runPacketTest(t *testing.T, tr *tree, test, dir string) {
	t.Helper()
	source := filepath.Join(today.dir, "test/promises/testdata/broadcast/packets_test.go")
	overlay := writeOverlay(t, map[string]string{"promisespackets/packets_test.go": source})
	binary := filepath.Join(scratch, "packets-"+tr.name+".exe")
	_, err := tr.goBuild("test", "-c", "-vet=off", "-overlay", overlay, "-o", binary, "./promisespackets")
	must(t, err)
	out, err := output(command(t.Context(), dir, binary, "-test.v", "-test.run="+test, "-test.timeout="+patience.String(), "-file=broadcast.json"))
	if err != nil || !strings.Contains(out, "--- PASS: "+test) {
		t.Fatalf("%s does not pass on the code of %s: %v\n%s", test, tr.name, err, out)
	}
}
