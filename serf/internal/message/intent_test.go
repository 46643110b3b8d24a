package message

import (
	"testing"
)

func TestEmptyIntentIsAnError(t *testing.T) {
	if new(Intent).Decode(nil) == nil {
		t.Error("no error")
	}
}
