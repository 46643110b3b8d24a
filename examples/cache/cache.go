package main

import (
	"context"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"sync"
	"time"
)

const maxEntries, maxValue, forwardTimeout = 10_000, 64 << 10, time.Second

// cache answers GET and PUT for the keys of this replica, and forwards other keys to their owners.
type cache struct {
	self    string                  // the HTTP address of this replica
	ownerOf func(key string) string // that of a key's owner
	peers   http.RoundTripper       // connects to the other replicas

	mu     sync.Mutex
	values map[string][]byte
}

func (c *cache) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := r.PathValue("key")
	// A request is forwarded once at most, because two replicas may disagree for a moment.
	if owner := c.ownerOf(key); owner != c.self && r.Header.Get("Cache-Forwarded") == "" {
		ctx, cancel := context.WithTimeout(r.Context(), forwardTimeout)
		defer cancel()
		r.Header.Set("Cache-Forwarded", c.self)
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: owner})
		proxy.Transport = c.peers
		proxy.ServeHTTP(w, r.WithContext(ctx))
		return
	}
	w.Header().Set("Cache-Owner", c.self)
	w.Header().Set("Content-Type", "application/octet-stream")
	if r.Method == http.MethodPut {
		value, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxValue))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		c.put(key, value)
	} else if value := c.get(key); value != nil {
		w.Write(value)
	} else {
		http.NotFound(w, r)
	}
}

func (c *cache) get(key string) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.values[key]
}

func (c *cache) put(key string, value []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.values == nil || len(c.values) >= maxEntries { // a real cache evicts the least recently used entry
		c.values = map[string][]byte{}
	}
	c.values[key] = value
}

// dropMoved deletes the keys that another replica owns now. They would be stale if they came back. A real cache also lets
// entries expire, because a replica that was paused or cut off does not see that its keys were elsewhere.
func (c *cache) dropMoved() {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.values, func(key string, _ []byte) bool { return c.ownerOf(key) != c.self })
}
