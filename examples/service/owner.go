package main

import (
	"bytes"
	"crypto/sha256"

	"github.com/swimguard/memberlist"
)

// owner returns the member with the highest hash for the key, or nil if there is no member.
func owner(members []*memberlist.Node, key string) (best *memberlist.Node) {
	var highest [sha256.Size]byte
	for _, node := range members {
		if hash := sha256.Sum256([]byte(node.Name + "\x00" + key)); bytes.Compare(hash[:], highest[:]) >= 0 {
			best, highest = node, hash
		}
	}
	return best
}
