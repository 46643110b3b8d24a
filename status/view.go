package status

import (
	"context"
	"net/http"
	"strings"
	"sync"

	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/status/viewstatus"
)

// View is a member of a group with agreed views: a *view.Group of the module
// github.com/swimguard/memberlist/view. A Server calls its methods from any goroutine, and only to
// answer a request.
type View interface {
	Status() viewstatus.Status

	// Owners returns up to n members for a key, its owner first, or nil without a view. The empty
	// key is the leadership.
	Owners(key string, n int) []string

	// Found begins a new epoch. Its error tells people why it has refused.
	Found(ctx context.Context) error
}

// KeyOwners says to whom this node's newest view gives a key.
type KeyOwners struct {
	Key     string   `json:"key"`
	Owners  []string `json:"owners"`             // the owner first; empty without a view
	NoLease string   `json:"no_lease,omitempty"` // why this node has no lease; others may have a newer view then
}

// maxOwners is the largest value of the parameter n of /v1/view/owners.
const maxOwners = 10_000

// viewPaths serves /v1/view and the paths below it.
type viewPaths struct {
	group    View // may be nil
	founding sync.Mutex
}

func (v *viewPaths) needsGroup(f httpapi.Func) httpapi.Func {
	if v.group != nil {
		return f
	}
	return func(*http.Request) (any, error) {
		return nil, httpapi.Errorf(http.StatusNotFound, "no group with views runs here, and an agent never runs one; ask the URL of a program that sets status.Options.View")
	}
}

// serveStatus is GET /v1/view.
func (v *viewPaths) serveStatus(*http.Request) (any, error) { return v.group.Status(), nil }

// serveOwners is GET /v1/view/owners?key=KEY&n=1.
func (v *viewPaths) serveOwners(r *http.Request) (any, error) {
	p := httpapi.ParamsOf(r)
	key := p.Get("key")
	n := int(p.Number("n", 1, maxOwners))
	if p.Err != nil || n < 1 || !p.Has("key") {
		return nil, httpapi.Errorf(http.StatusBadRequest, "key must be given, and n must be from 1 to %d", maxOwners)
	}
	return KeyOwners{key, append([]string{}, v.group.Owners(key, n)...), v.group.Status().NoLease}, nil
}

// serveFound is POST /v1/view/found, which starts a new epoch. A concurrent second request is
// refused instead of queued, because it would end the epoch that the first has just started.
func (v *viewPaths) serveFound(r *http.Request) (any, error) {
	if !v.founding.TryLock() {
		return nil, httpapi.Errorf(http.StatusPreconditionFailed, "another request is founding an epoch")
	}
	defer v.founding.Unlock()
	if err := v.group.Found(r.Context()); err != nil {
		return nil, httpapi.Errorf(http.StatusPreconditionFailed, "%s", strings.TrimPrefix(err.Error(), "view: "))
	}
	return v.group.Status(), nil
}
