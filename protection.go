package memberlist

import (
	"github.com/swimguard/memberlist/internal/logs"
	"github.com/swimguard/memberlist/internal/problem"
)

// protection returns the text of Status.Protection.
func (c *Config) protection(mutualTLS bool) string {
	return "encryption " + c.encryptionText(mutualTLS) + "; identities " + c.identityText()
}

// encryptionText says which encryption is in force.
func (c *Config) encryptionText(mutualTLS bool) string {
	switch {
	case mutualTLS:
		return "by mTLS"
	case !c.EncryptionEnabled():
		return "off"
	case !c.GossipVerifyOutgoing:
		return "off, although a key is set"
	case !c.GossipVerifyIncoming:
		return "on, but plaintext is accepted"
	case c.sealPolicy() == SealRequired:
		return "on, with replay protection"
	}
	return "on, without replay protection"
}

// identityText describes which identities this node requires of other members.
func (c *Config) identityText() string {
	switch id := c.Identity; {
	case id == nil:
		return "off"
	case !id.Require:
		return "optional"
	case len(id.Authorities) == 0:
		return "required, trusted on first use"
	}
	return "required, with certificates"
}

// checkProtection raises a problem while encryption or identities are configured but do not protect
// the node, and clears it otherwise. It runs periodically, because a program may add the first key
// or change GossipVerifyIncoming and GossipVerifyOutgoing on a running node.
func (c *Config) checkProtection(log *logs.Logger, mutualTLS bool) {
	const source = "protection"
	raise := func(text string) { log.Problems().Raise(source, problem.WeakProtection, text, 0) }
	switch keyed := c.EncryptionEnabled(); {
	case mutualTLS:
	case keyed && !c.GossipVerifyIncoming:
		raise("it has a key but accepts plaintext, so a stranger can join")
	case keyed && !c.GossipVerifyOutgoing:
		raise("it has a key but sends plaintext")
	case !keyed && c.Identity != nil && c.Identity.Require:
		raise("it requires identities but has no encryption key, so anybody who reaches the port can read the member list and send user messages")
	default:
		log.Problems().Clear(source)
	}
}
