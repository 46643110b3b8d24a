// Package nodetest drives one or a few nodes through the public API of memberlist, their
// transports, their bytes and their delegates. Package clustertest has whole clusters.
//
// The source files are helpers, which the tests of the root package use too:
//
//	node.go       Configs, and nodes that end with their test
//	transport.go  a transport whose other side is the test
//	packet.go     messages that a node is told, and what it then knows
//	protocol.go   the same without packets: steps of the protocol, and its table
//	stack.go      which functions still run
//	delegate.go   delegates and logs that record their calls
//	broadcast.go  broadcasts for a TransmitLimitedQueue
//	keys.go       keys and identities
//	readback.go   what the packets of a node contain
//	table.go      tables that a node merges
//	conn.go       streams that count their bytes, or come from a chosen host
//	wiretap.go    nodes whose packets and frames the test changes
//	crowd.go      nodes with large tables
//	inspect.go    the inside of a part
//	vectors.go    the files of testdata/wire
//
// The tests state the limits of the library as constants of their own, so that no limit
// changes unnoticed.
package nodetest
