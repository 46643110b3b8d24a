// Package testkit has the helpers that the tests of this module and of its nested modules
// share.
package testkit
