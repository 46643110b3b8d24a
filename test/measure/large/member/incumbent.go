//go:build incumbent

package main

import "github.com/hashicorp/memberlist"

type node = memberlist.Node

var create, defaultConfig = memberlist.Create, memberlist.DefaultLANConfig
