// Package promises checks that this checkout keeps what the commit in release.txt offers: programs
// keep working, and stored data opens whole. A break passes only if the changelog has its upgrade
// step. The package has nothing but tests.
//
//	go test -C test ./promises                         all checks
//	go test -C test ./promises -run TestStored -write  stores the files of a new release
//
// The checks leave out the command's defaults, printed text and arguments, Serf's RPC, and mixed
// clusters over TLS and QUIC.
//
// The tests take the release from git, so they need the whole history. They keep its tree in the
// folder memberlist-promises of the user's cache, which may be deleted at any time.
//
//	api_test.go       exported names, by apidiff
//	command_test.go   verbs and flags
//	routes_test.go    HTTP routes, and the answers of real agents
//	json_test.go      the JSON fields of all types, optional ones too
//	metrics_test.go   names of metrics
//	changelog_test.go the upgrade steps that excuse a break of these
//	stored_test.go    the files in testdata; stored_*_test.go write and open each kind
//	cluster_test.go   mixed clusters of real agents, in a rolling replacement
//	roll_test.go      the same for view and broadcast, under load and in virtual time
//	pin_test.go       the version of the library that the nested modules require
//	nested_test.go    the release's nested modules, compiled with today's library
//	tree_test.go, source_test.go, agent_test.go
//	                  a commit as a folder, as checked source, and as a running agent
package promises
