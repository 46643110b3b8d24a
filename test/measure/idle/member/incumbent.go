//go:build incumbent

package main

import (
	"errors"
	"log"

	"github.com/hashicorp/memberlist"
)

type (
	config = memberlist.Config
	node   = memberlist.Node
)

var create, defaultConfig = memberlist.Create, memberlist.DefaultLANConfig

func setNoBroadcasts(*config) { log.Fatal("v0.7.0 has no NoBroadcasts") }

func startSerf(*config, string) error { return errors.ErrUnsupported }
