// Package promises checks that this checkout keeps what each commit in releases.txt has offered:
// programs keep working, and stored data opens whole. It has nothing but tests.
//
//	go test -C test ./promises                         all checks
//	go test -C test ./promises -run TestStored -write  stores the files of a release that has none yet
//
// The library's behaviour is checked as far as the newest release's own tests go, without the long ones. The checks
// leave out the command's defaults, printed text and arguments, Serf's RPC, and mixed clusters with faults or over TLS and QUIC.
//
// The tests take each release from git, so they need the whole history. They keep these trees in
// the folder memberlist-promises of the user's cache, which may be deleted at any time.
//
//	api_test.go       exported names, by apidiff
//	suite_test.go     the newest release's tests on today's code, apart from exceptions.txt;
//	                  suite_renames_test.go takes today's file if a private name has changed
//	command_test.go   verbs and flags
//	routes_test.go    HTTP routes, and the answers of real agents
//	json_test.go      the JSON fields of all types, optional ones too
//	metrics_test.go   names of metrics
//	stored_test.go    the files in testdata; stored_*_test.go write and open each kind
//	cluster_test.go   mixed clusters of real agents, in a rolling replacement
//	pin_test.go       the version of the library that the nested modules require
//	nested_test.go    each release's nested modules, compiled with today's library
//	tree_test.go, source_test.go, agent_test.go
//	                  a commit as a folder, as checked source, and as a running agent
package promises
