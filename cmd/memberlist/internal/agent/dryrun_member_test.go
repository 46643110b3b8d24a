package agent

import (
	"fmt"
	"strings"
	"testing"
)

func TestDryRunFailsIfNoHostCouldCreateTheMember(t *testing.T) {
	o, err := Load(strings.Fields("-print-config -bind 127.0.0.1:0 -socket off"), environment{}.lookup)
	if err != nil {
		t.Fatal(err)
	}
	o.Config.SecretKey = []byte("short")
	if warnings, err := o.DryRun(); !strings.Contains(fmt.Sprint(err), "key") {
		t.Errorf("error %v, warnings %q", err, warnings)
	}
}

func TestDryRunDoesNotWarnOfItsOwnShutdown(t *testing.T) {
	o, err := Load(strings.Fields("-print-config -bind 127.0.0.1:0 -socket off"), environment{}.lookup)
	if err != nil {
		t.Fatal(err)
	}
	if warnings, err := o.DryRun(); err != nil || strings.Contains(fmt.Sprint(warnings), "without a leave") {
		t.Errorf("error %v, warnings %q", err, warnings)
	}
}
