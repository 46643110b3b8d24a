package status

import (
	"sync"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/serf"
)

// keptTagSets is how many different sets of tags sharedTags remembers.
const keptTagSets = 256

// sharedTags gives one map to the records and events that have the same tags, as the pods of a Deployment do. Even
// a small map is larger than an Event.
type sharedTags struct {
	mu     sync.Mutex
	byMeta map[string]map[string]string
}

// of returns what serf.TagsOf does. The map must not be modified.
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
