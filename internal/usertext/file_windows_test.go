package usertext

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestReaderWaitsBrieflyForAFileInExclusiveUse(t *testing.T) {
	path := filepath.Join(t.TempDir(), "keys")
	os.WriteFile(path, []byte("text"), 0o600)
	name, _ := syscall.UTF16PtrFromString(path)
	holder, err := syscall.CreateFile(name, syscall.GENERIC_WRITE, 0, nil, syscall.OPEN_EXISTING, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		if _, err := ReadFile(path); err == nil {
			t.Error("no error for a file that stays in use")
		}
		time.AfterFunc(time.Second, func() { syscall.CloseHandle(holder) })
		if text, err := ReadFile(path); text != "text" {
			t.Errorf("%q, %v", text, err)
		}
	})
}
