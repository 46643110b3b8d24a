// Command conformance checks what programs of hashicorp/memberlist v0.7.0 rely on, and its types do not show: methods
// that must not exist, the JSON form of *Memberlist and *Node, and the number of exported fields of Config.
// test/compat/api compares the types. To check another package, replace the import path.
package main

//lint:file-ignore SA9005 a Memberlist must be encoded as {}

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"reflect"

	ml "github.com/swimguard/memberlist"
)

func main() {
	bad := failures()
	for _, what := range bad {
		fmt.Println("FAIL:", what)
	}
	if len(bad) > 0 {
		os.Exit(1)
	}
	fmt.Println("ok")
}

// failures returns a line for each difference.
func failures() (bad []string) {
	check := func(ok bool, what string) {
		if !ok {
			bad = append(bad, what)
		}
	}
	// Only the pointer types have these methods, so fmt prints a value as a struct.
	_, ok := any(ml.Address{}).(fmt.Stringer)
	check(!ok, "Address (value) must not implement fmt.Stringer")
	_, ok = any(ml.Node{}).(fmt.Stringer)
	check(!ok, "Node (value) must not implement fmt.Stringer")
	_, ok = any(ml.MockAddress{}).(net.Addr)
	check(!ok, "MockAddress (value) must not implement net.Addr")
	_, ok = any(ml.StateAlive).(fmt.Stringer)
	check(ok, "NodeStateType must have a String method: see docs/compatibility.md")
	_, ok = any(ml.NodeJoin).(fmt.Stringer)
	check(!ok, "NodeEventType has no String method in the reference: %v prints a digit")

	// Status pages of other programs show these in JSON.
	b, err := json.Marshal(new(ml.Memberlist))
	check(err == nil && string(b) == "{}", "json of *Memberlist must be {}: "+string(b))
	b, err = json.Marshal(&ml.Node{Name: "a", Addr: net.IPv4(127, 0, 0, 1), Port: 7})
	check(err == nil && string(b) == `{"Name":"a","Addr":"127.0.0.1","Port":7,"Meta":null,"State":0,"PMin":0,"PMax":0,"PCur":0,"DMin":0,"DMax":0,"DCur":0}`,
		"json of *Node: "+string(b))

	// Tests of other programs walk over the fields of Config by reflection.
	n := 0
	v := reflect.ValueOf(ml.Config{})
	for i := 0; i < v.NumField(); i++ {
		if v.Field(i).CanInterface() {
			n++
		}
	}
	check(n == 48, fmt.Sprintf("Config has %d directly exported fields, the reference has 48", n))

	return bad
}
