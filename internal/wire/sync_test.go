package wire

import (
	"bytes"
	"strings"
	"testing"

	"github.com/swimguard/memberlist/internal/sketch"
)

var syncVectors = map[string]Sync{
	"01 01 00002710 0123456789abcdef 0010":      {Kind: SyncHello, Members: 10000, View: 0x0123456789abcdef, Ask: 16},
	"01 81 00000021 0000000000000007 0064 cafe": {Kind: SyncHello, User: true, Members: 33, View: 7, Ask: 100, Digest: []byte{0xca, 0xfe}},
	"01 02":          {Kind: SyncEqual},
	"01 03 00000021": {Kind: SyncSymbols, Members: 33},
	"01 83 00000021 0000000000000005 00000006 ffff": {Kind: SyncSymbols, User: true, Members: 33, Symbols: sketch.Sketch{{Sum: 5, Check: 6, Count: -1}}},
	"01 04 1000":              {Kind: SyncMore, Ask: 4096},
	"01 05 00000001 ffffffff": {Kind: SyncGive, Ranks: []uint32{1, 1<<32 - 1}},
	"01 06":                   {Kind: SyncLast},
	"01 07":                   {Kind: SyncOffer},
	"01 08 00002710":          {Kind: SyncReferral, Members: 10000},
}

func TestSyncVectors(t *testing.T) {
	for text, m := range syncVectors {
		var back Sync
		want := spacedHex(t, text)
		if err := back.Decode(want); err != nil || !bytes.Equal(m.Append(nil), want) || !bytes.Equal(back.Append(nil), want) {
			t.Errorf("%s: encoded as %x, decoded as %+v, %v", text, m.Append(nil), back, err)
		}
	}
}

func TestSyncIsRefused(t *testing.T) {
	hello := "01 01 00000021 0000000000000007 0064"
	for text, want := range map[string]error{
		"01":                                    ErrSyncVersion,
		"02 02":                                 ErrSyncVersion,
		"01 00":                                 ErrSync,
		"01 09":                                 ErrSync,
		"01 02 00":                              ErrSync,
		hello[:len(hello)-2]:                    ErrSync,
		hello + strings.Repeat("00", MaxDigest): nil,
		hello + strings.Repeat("00", MaxDigest+1):                         ErrSync,
		"01 03 00000021 00":                                               ErrSync,
		"01 03 00000021" + strings.Repeat("00", symbolLen*MaxSymbols):     nil,
		"01 03 00000021" + strings.Repeat("00", symbolLen*(MaxSymbols+1)): ErrSync,
		"01 05 00000001 00000001":                                         ErrSync,
	} {
		if err := new(Sync).Decode(spacedHex(t, text)); err != want {
			t.Errorf("%.60s: %v, want %v", text, err, want)
		}
	}
}
