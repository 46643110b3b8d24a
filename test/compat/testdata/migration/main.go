// The script .ci/migration combines this file with some of those beside it, which each add a check.
package main

import "log"

var checks []func()

func main() {
	for _, check := range checks {
		check()
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
