package memberlist_test

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"log"
	"time"

	"github.com/swimguard/memberlist"
)

// Only members that the authority has signed get into the cluster.
func ExampleSignMember() {
	authority, authorityKey, _ := ed25519.GenerateKey(nil) // in real life, authorityKey stays offline

	start := func(name string, certified bool) *memberlist.Memberlist {
		conf := memberlist.DefaultLocalConfig()
		conf.Name, conf.BindAddr, conf.BindPort, conf.LogOutput = name, "127.0.0.1", 0, io.Discard
		if certified {
			public, key, _ := ed25519.GenerateKey(nil) // or from IdentityFile
			certificate, err := memberlist.SignMember(authorityKey, conf.Label, name, public, time.Now().AddDate(1, 0, 0))
			if err != nil {
				log.Fatal(err)
			}
			conf.Identity = &memberlist.Identity{Key: key, Certificate: certificate, Authorities: []ed25519.PublicKey{authority}, Require: true}
		}
		list, err := memberlist.Create(conf)
		if err != nil {
			log.Fatal(err)
		}
		return list
	}
	a, b, nonMember := start("a", true), start("b", true), start("stranger", false)
	defer a.Shutdown()
	defer b.Shutdown()
	defer nonMember.Shutdown()

	seed := []string{a.LocalNode().Address()}
	_, err := b.Join(seed)
	_, known := b.MemberKey("a")
	fmt.Println("b has joined:", err == nil, "and knows the key of a:", known)
	_, err = nonMember.Join(seed)
	fmt.Println("the stranger is refused:", errors.Is(err, memberlist.ErrIdentity))
	// Output:
	// b has joined: true and knows the key of a: true
	// the stranger is refused: true
}
