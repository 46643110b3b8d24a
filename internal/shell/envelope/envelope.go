// Package envelope wraps messages for the network and unwraps them: label, encryption, checksum and
// compression. It does no I/O. The ciphers and the keys are in internal/seal.
//
//	packet.go  WrapPacket and UnwrapPacket
//	frame.go   Frames: the same for the messages of a stream
package envelope

import (
	"github.com/swimguard/memberlist/internal/meter"
	"github.com/swimguard/memberlist/internal/seal"
	"github.com/swimguard/memberlist/internal/wire"
)

// Settings are functions that return the current configuration. They are called for each packet and
// frame.
type Settings struct {
	Label       func() (label string, skipCheck bool) // Config.Label and SkipInboundLabelCheck
	Incoming    func() Incoming
	Outgoing    func() Outgoing
	Plain       func() bool   // true if there is neither a key nor compression
	Compression func() string // Snappy or LZW; empty for none
}

// Incoming holds the settings for decrypting received messages.
type Incoming struct {
	Keys   *seal.Ring  // nil unless there is a key
	Policy seal.Policy // the encryption policy in force
	Verify bool        // plaintext is refused; false without Keys
}

// Outgoing holds the settings for encrypting. Keep it at four fields: with a fifth, the compiler no
// longer keeps it in registers.
type Outgoing struct {
	Keys     *seal.Ring // nil unless there is a key
	Encrypt  bool       // Config.GossipVerifyOutgoing; false without Keys
	Required bool       // Config.SealPolicy is SealRequired
	Version  uint8      // seal.Padded or seal.Unpadded; ignored in encryption version 2
}

// Codec wraps and unwraps the packets and frames of one node. Any goroutine may use it.
type Codec struct {
	Sealer *seal.Sealer

	settings    Settings
	name        string
	label       []byte // Config.Label at Create, authenticated with everything sent
	labelHeader []byte // precedes every packet and stream; empty without a label
	meter       *meter.Meter
	slab        slab
}

// New returns the Codec of the named node. The caller must have checked the length of label.
func New(settings Settings, name, label string, meter *meter.Meter) *Codec {
	header, _ := wire.AppendLabel(nil, label)
	return &Codec{Sealer: seal.NewSealer(), settings: settings, name: name, label: []byte(label), labelHeader: header, meter: meter}
}

// Label returns the label that this node expects now, and whether it accepts others too.
func (c *Codec) Label() (label string, skipCheck bool) { return c.settings.Label() }

// Incoming returns the current settings for decryption.
func (c *Codec) Incoming() Incoming { return c.settings.Incoming() }

// HasType reports whether msg is a message of that type.
func HasType(msg []byte, t wire.Type) bool { return len(msg) > 0 && wire.Type(msg[0]) == t }
