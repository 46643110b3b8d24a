//go:build incumbent

package main

import (
	"errors"
	"log"

	"github.com/swimguard/memberlist"
)

func setNoBroadcasts(*memberlist.Config) { log.Fatal("v0.7.0 has no NoBroadcasts") }

func startSerf(*memberlist.Config, string) error { return errors.ErrUnsupported }
