//go:build !incumbent

package main

import "github.com/swimguard/memberlist"

type node = memberlist.Node

var create, defaultConfig = memberlist.Create, memberlist.DefaultLANConfig
