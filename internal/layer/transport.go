package layer

import (
	"github.com/swimguard/memberlist/internal/shell/driver"
	"github.com/swimguard/memberlist/internal/swim/core"
)

// PacketsUseTCP reports whether a foreign transport carries packets over TCP. The result is false
// until the first such packet has arrived.
func (n *Node) PacketsUseTCP() bool { return driver.Get(n.driver, (*core.Core).PacketsUseTCP) }
