module github.com/swimguard/memberlist

go 1.25.0

// These are the lowest versions that work, so that a migration raises none of a program's other dependencies.
require (
	github.com/armon/go-metrics v0.3.6
	github.com/hashicorp/go-metrics v0.5.2
	github.com/hashicorp/go-msgpack/v2 v2.1.1
	github.com/hashicorp/go-sockaddr v1.0.0
	golang.org/x/crypto v0.0.0-20210220033148-5ea612d1eb83
)

require (
	github.com/hashicorp/go-immutable-radix v1.0.0 // indirect
	github.com/hashicorp/golang-lru v0.5.0 // indirect
	golang.org/x/sys v0.13.0 // indirect
)

ignore ./status/web/node_modules
