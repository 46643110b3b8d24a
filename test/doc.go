// Package test is the top of the module whose tests need other programs than this library. README.md lists them.
package test
