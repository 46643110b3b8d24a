//go:build !unix

package usertext

const noWait = 0
