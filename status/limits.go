package status

import (
	"context"
	"net/http"
	"time"

	"github.com/swimguard/memberlist/internal/httpapi"
	"github.com/swimguard/memberlist/internal/rate"
	"github.com/swimguard/memberlist/internal/wait"
)

// limit is a semaphore that bounds how many requests of one kind run at the same time.
type limit chan struct{}

// orWait makes requests above the limit wait.
func (l limit) orWait(f httpapi.Func) httpapi.Func {
	return func(r *http.Request) (any, error) {
		select {
		case l <- struct{}{}:
			defer func() { <-l }()
			return f(r)
		case <-r.Context().Done():
			return nil, r.Context().Err()
		}
	}
}

// orRefuse answers requests above the limit with status 429. A request holds its slot until the
// client has read the answer.
func (l limit) orRefuse(h http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		select {
		case l <- struct{}{}:
			defer func() { <-l }()
			h.ServeHTTP(w, r)
		default:
			httpapi.Fail(w, httpapi.Errorf(http.StatusTooManyRequests, "%d such requests are open already; close a page or a watch", cap(l)))
		}
	}
}

// stream returns a handler for f that limits the number of open streams, and ends them when the
// Server is closed.
func (s *Server) stream(f httpapi.Stream) http.Handler {
	return s.streams.orRefuse(httpapi.Stream(func(r *http.Request, out *httpapi.Sender) error {
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(s.ctx, cancel)()
		return f(r.WithContext(ctx), out)
	}))
}

// throttle limits the rate of requests that read other members' probe logs. A member answers one
// such request a second, and the map needs half of that rate.
type throttle struct {
	lock    limit // guards limiter
	limiter rate.Limiter
}

// orWait lets one request begin every two seconds, after a burst of four.
func (p *throttle) orWait(f httpapi.Func) httpapi.Func {
	const interval, burst = 2 * time.Second, 4
	return p.lock.orWait(func(r *http.Request) (any, error) {
		if !wait.Sleep(r.Context(), time.Until(p.limiter.Next())) {
			return nil, r.Context().Err()
		}
		p.limiter.Take(time.Now(), interval, (burst-1)*interval) // always allowed after the sleep
		return f(r)
	})
}
