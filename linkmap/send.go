package linkmap

import (
	"context"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/layer"
)

// Send sends the request from list as one ping, and returns the answer for [Map.Handle] or
// [PairCell]. It waits for Config.ProbeTimeout at most. The answer is empty if the ping fails, if
// the member runs another implementation, or if it is asked too often. A Map then asks again later.
func (r Request) Send(ctx context.Context, list *memberlist.Memberlist) (got []byte) {
	got, _ = layer.Of(list).PeerProbes(ctx, r.Member, r.Want)
	return got
}
