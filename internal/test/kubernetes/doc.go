// Package kubernetes holds the script of make kubernetes, which tries the shipped manifests in a real cluster.
// The package's tests give the script a fake kubectl, and contact no cluster.
package kubernetes
