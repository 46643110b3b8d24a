package swim

import "testing"

func TestAddressesHaveOneForm(t *testing.T) {
	four := AddrPort([]byte{10, 0, 0, 1}, 7946)
	sixteen := AddrPort([]byte{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10, 0, 0, 1}, 7946)
	if four != sixteen || four.String() != "10.0.0.1:7946" {
		t.Errorf("%v and %v are the same address (H12)", four, sixteen)
	}
	if AddrPort([]byte{1, 2, 3}, 1).IsValid() || AddrPort(nil, 1).IsValid() {
		t.Error("an address has 4 or 16 bytes")
	}
}

// TestVsnIsTheVersionFields ties Node's layout to the bytes on the wire.
func TestVsnIsTheVersionFields(t *testing.T) {
	n := &Node{PMin: 1, PMax: 2, PCur: 3, DMin: 4, DMax: 5, DCur: 6}
	if got := n.Vsn(); string(got) != "\x01\x02\x03\x04\x05\x06" {
		t.Errorf("vsn = %v", got)
	}
}
