package memberlist

import "github.com/swimguard/memberlist"

func init() { memberlist.RegisterDropIn() }
