// With -modfile=ours.mod this file takes the place of ../go.mod, so its paths count from the folder interop.
// It has only what the command in this folder needs.
module github.com/swimguard/memberlist/interop

go 1.26.0

require (
	github.com/hashicorp/memberlist v0.7.0
	github.com/swimguard/memberlist v0.0.0
)

require (
	github.com/armon/go-metrics v0.3.6 // indirect
	github.com/hashicorp/go-immutable-radix v1.3.1 // indirect
	github.com/hashicorp/go-metrics v0.7.0 // indirect
	github.com/hashicorp/go-sockaddr v1.0.7 // indirect
	github.com/hashicorp/golang-lru v1.0.2 // indirect
	golang.org/x/crypto v0.60.0 // indirect
	golang.org/x/sys v0.50.0 // indirect
)

replace github.com/swimguard/memberlist => ../

replace github.com/hashicorp/memberlist => ../dropin
