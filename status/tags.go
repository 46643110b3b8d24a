package status

import (
	"sync"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf"
)

// keptTagSets is how many different sets of tags sharedTags remembers.
const keptTagSets = 256

// sharedTags saves memory by giving the same map to all records and events with the same tags, such
// as those of the pods of a Deployment. Even a small map is larger than an Event.
type sharedTags struct {
	mu     sync.Mutex
	byMeta map[string]map[string]string
}

// of returns the tags of n, like serf.TagsOf. The map is shared and must not be modified.
func (s *sharedTags) of(n *memberlist.Node) map[string]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if tags, ok := s.byMeta[string(n.Meta)]; ok {
		return tags
	}
	if s.byMeta == nil || len(s.byMeta) >= keptTagSets {
		s.byMeta = map[string]map[string]string{}
	}
	tags := serf.TagsOf(n)
	s.byMeta[string(n.Meta)] = tags
	return tags
}
