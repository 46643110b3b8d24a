//go:build !js && !android && !aix

package hostaddr

import (
	"fmt"
	"testing"

	sockaddr "github.com/hashicorp/go-sockaddr"
)

func TestInterfaceAddressesLoseTheirMasks(t *testing.T) {
	got, err := convert(sockaddr.IfAddrs{{SockAddr: sockaddr.MustIPAddr("10.0.0.1/8")}, {SockAddr: sockaddr.MustIPAddr("fd00::1/64")}}, nil)
	if err != nil || fmt.Sprint(got) != "[10.0.0.1 fd00::1]" {
		t.Errorf("%v, %v", got, err)
	}
}
