// Package timing runs one program on HashiCorp's memberlist and Serf, and on this library. The program records when each
// callback first comes, and what the peers see at the moment when a method returns. Wherever a program could rely on the
// original's timing, this library must be at least as safe.
//
//	go test -v .              in memory and in virtual time; prints the table
//	go test -v . -loopback    the same table from real sockets, without checks (minutes)
//
// The program imports the original. The test compiles it a second time with the import paths changed. The flag -modfile
// cannot do that, because both programs run on the network of memberlisttest, which needs this library.
package timing
