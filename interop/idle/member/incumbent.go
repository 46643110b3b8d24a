//go:build incumbent

package main

import (
	"errors"

	"github.com/hashicorp/memberlist"
)

type (
	config = memberlist.Config
	node   = memberlist.Node
)

var create, defaultConfig = memberlist.Create, memberlist.DefaultLANConfig

func startSerf(*config, string) error { return errors.ErrUnsupported }
