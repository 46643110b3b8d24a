package older

import (
	"bytes"
	"flag"
	"sync"

	"github.com/swimguard/memberlist/memberlisttest"
)

var showLog = flag.Bool("log", false, "show the log of every member")

// kind is one version of one library.
type kind struct {
	name  string
	start func(*member) (library, error)
}

// library is what memberlist and Serf have in common. A member's role is its metadata, or a tag.
type library interface {
	join(addr string) error
	publishRole() error
	alive() map[string]string // the roles by name
	broadcast(text string) error
	Leave() error
	Shutdown() error
}

// member is a program that notes what its library tells it.
type member struct {
	library
	c         *cluster
	name      string
	transport *memberlisttest.Transport

	mu    sync.Mutex
	role  string
	notes map[string]int
}

func (m *member) note(what string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.notes[what]++
}

func (m *member) count(what string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.notes[what]
}

func (m *member) setRole(role string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.role = role
}

func (m *member) currentRole() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.role
}

func (m *member) tags() map[string]string { return map[string]string{"role": m.currentRole()} }

// Write takes a line of the log. A warning or an error fails the test while the cluster is healthy.
func (m *member) Write(line []byte) (int, error) {
	if !m.c.troubled.Load() && (bytes.Contains(line, []byte("[WARN")) || bytes.Contains(line, []byte("[ERR"))) {
		m.c.t.Errorf("%s: %s", m.name, bytes.TrimSpace(line))
	} else if *showLog {
		m.c.t.Logf("%s: %s", m.name, bytes.TrimSpace(line))
	}
	return len(line), nil
}
