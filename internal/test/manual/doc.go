// Package manual tests that the documents are true: the README, the pages in docs/, and the register of
// defects and claims in testdata/regressions.txt. It uses only the public API.
//
// The tests run in the root of the repository, so their paths are those that the documents use.
package manual
