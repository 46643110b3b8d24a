package wire

// Limits on the sizes that a remote node may announce. A receiver checks them before it
// allocates memory. A sender checks them because the receiver would refuse more.
const (
	MaxDecompressed = 40 << 20 // bytes of one decompressed message
	MaxNodeStates   = 1 << 20  // entries of one push/pull
	MaxUserState    = 20 << 20 // bytes of user state in one push/pull
	MaxUserMessage  = 20 << 20 // bytes of one user message on a stream

	// MaxCiphertext bounds the bytes of one encrypted frame on a stream. The largest payload leaves
	// 1 MiB for headers, tags and node states. hashicorp/memberlist refuses more than 20 MiB.
	MaxCiphertext = MaxUserState + 1<<20
)

// Sizes of headers in bytes, and the largest values that their fields can hold.
const (
	UserHeaderLen     = 1         // type byte of a user message in a packet
	ChecksumLen       = 1 + 4     // type byte, CRC-32
	LabelHeaderLen    = 1 + 1     // type byte, length; the label follows
	MaxLabelLen       = 255       // one length byte
	CompoundHeaderLen = 1 + 1     // type byte, number of parts
	CompoundPartLen   = 2         // length of each part
	MaxCompoundParts  = 255       // one count byte
	MaxPartLen        = 1<<16 - 1 // two length bytes
)

// Limits of the decoder.
const (
	maxSkipDepth   = 1022 // containers within containers under an unknown key
	maxNameLen     = 12   // len("UserStateLen"), the longest field name
	maxErrorKeyLen = 32   // bytes of an unknown key quoted in an error
)
