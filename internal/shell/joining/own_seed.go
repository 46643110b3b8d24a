package joining

import (
	"context"
	"slices"

	"github.com/swimguard/memberlist/internal/resolve"
)

// IsAmong reports whether one of the arguments for Join is an address of this node, or a name with
// such an address. Unlike LookupSeeds, it changes nothing.
func (j *Joiner) IsAmong(ctx context.Context, args []string) bool {
	isOwn := make([]bool, len(args))
	resolve.NewSlots().Each(args, func(i int, arg string) {
		found, _ := j.resolve(ctx, arg) // Join reports the error
		isOwn[i] = slices.ContainsFunc(joinArguments(found), j.isOwnAddress)
	})
	return slices.Contains(isOwn, true)
}
