package reason

import (
	"errors"
	"io"
	"regexp"
	"strings"

	"github.com/swimguard/memberlist/internal/wire"
)

// Says reports whether text, the error that the other end of a stream has sent, gives target as the reason.
// It compares text, because the error message of the wire protocol has no code: hashicorp/memberlist v0.7.0
// sends only text.
func Says(text string, target error) bool {
	if _, ok := target.(IdentityError); ok || target == ErrNotForUs {
		return strings.HasSuffix(text, target.Error()[1:]) // earlier releases begin ErrDecrypt with a capital
	}
	if refused := strings.HasPrefix(text, ErrMergeRejected.Error()); refused || target == ErrMergeRejected {
		return refused && target == ErrMergeRejected // the rest is the text of a delegate
	}
	if target == ErrPlainAndSerf {
		return plainAndSerf.MatchString(text)
	}
	for _, r := range remoteReasons {
		if target == r.err && strings.Contains(text, r.text) {
			return true
		}
	}
	return false
}

// remoteReasons maps parts of the texts with which members refuse a stream to errors.
var remoteReasons = []struct {
	text string
	err  error
}{
	{"decrypt", ErrDecrypt},
	{") is incompatible: [", ErrRemoteVersion},
	{"' delegate protocol version (", ErrDelegateVersion},
	{"encryption version", ErrDecrypt},
	{ErrNotEncrypted.Error(), ErrNotEncrypted},
	{ErrEncryptionNotConfigured.Error(), ErrEncryptionNotConfigured},
	{"SealRequired", ErrSealPolicy},
	{ErrIdentity.Error(), ErrIdentity},
	{"malformed", ErrMalformed},
	{wire.ErrShort.Error(), ErrMalformed},
	{io.ErrUnexpectedEOF.Error(), ErrMalformed},
	{"decompress", ErrMalformed},
	{"larger than limit", ErrMalformed},
}

// These match a RemoteError with the text of a VersionError: of any, of one about the delegates, and of one between a
// delegate with the version 0 and another.
var (
	ErrRemoteVersion   = errors.New("no common protocol version")
	ErrDelegateVersion = errors.New("no common version of the delegates")
	ErrPlainAndSerf    = errors.New("only one delegate has a version")
)

var plainAndSerf = regexp.MustCompile(`delegate protocol version \((0\)|\d+\) is incompatible: \[0, 0\])`)
