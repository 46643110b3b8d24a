package transmit

import (
	"fmt"

	"github.com/swimguard/memberlist/internal/test/testkit"
)

// Check panics if an invariant of the queue or of its spare storage does not hold.
func (q *Queue[T]) Check() {
	testkit.CheckQueue(q)
	for i, s := range q.spare {
		if i >= maxSpareTiers || len(s) > 0 || cap(s) > maxSpareBuckets {
			panic(fmt.Sprintf("transmit.Queue: spare tier %d has length %d and capacity %d", i, len(s), cap(s)))
		}
	}
}
