package peek

import "github.com/swimguard/memberlist/internal/layer"

// AdmitsAnyHost calls [layer.Node.AdmitsAnyHost].
func AdmitsAnyHost(list layer.Memberlist) bool { return layer.Of(list).AdmitsAnyHost() }
