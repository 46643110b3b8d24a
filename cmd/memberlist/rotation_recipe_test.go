//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// rotationRecipe returns the two blocks of shell in the manual: one makes the key, and the other rotates.
func rotationRecipe(t *testing.T) (prepare, rotate string) {
	page, err := os.ReadFile(operationsPage)
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "### Rotate a key\n")
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, 2)
	if len(blocks) != 2 {
		t.Fatal("the manual lacks the recipe")
	}
	return blocks[0][1], blocks[1][1]
}

// The recipe runs on two agents at once. Meanwhile a third is killed and restarted, and cannot write its key file at first.
func TestRotationRecipeOfTheManual(t *testing.T) {
	testkit.Heavy(t)
	prepare, rotate := rotationRecipe(t)
	t.Chdir(t.TempDir())
	t.Setenv("PATH", filepath.Dir(command)+":"+os.Getenv("PATH"))
	s := &shell{t: t}
	s.do("memberlist keygen > old.key; for m in a b c; do cp old.key $m.keys; done")
	s.do("mkdir -p c.keys.compact/x") // so not even root can replace the file
	a := launchMember(t, "a", "-key-file=a.keys")
	launchMember(t, "b", "-key-file=b.keys", "-join", a.addr)
	c := launchMember(t, "c", "-key-file=c.keys", "-join", a.addr)
	const each = "for m in a b c; do memberlist keys -agent $m; done"
	s.await(each, 3, "3 of 3     3 of 3")
	s.do(prepare)

	var loops []*exec.Cmd
	for _, agent := range []string{"a", "b"} {
		loop := exec.CommandContext(t.Context(), "sh", "-c", fmt.Sprintf("exec >%s.out 2>&1\n%s", agent, rotate))
		loop.Env = append(os.Environ(), "MEMBERLIST_AGENT="+agent)
		if err := loop.Start(); err != nil {
			t.Fatal(err)
		}
		loops = append(loops, loop)
	}
	s.await("grep -l 'c: Failed to write keyring file' a.out b.out", 2, ".out")
	c.signal(syscall.SIGKILL)
	c.cmd.Wait()
	s.do("rm -r c.keys.compact")
	launch(t, "c", "-key-file=c.keys", "-bind", c.addr, "-join", a.addr).await(patience, "started", "c")

	for _, loop := range loops {
		if err := loop.Wait(); err != nil {
			t.Fatal(err)
		}
	}
	s.do("for m in a b c; do cmp new.key $m.keys; done")
	s.await(each, 3, "3 of 3     3 of 3")
}
