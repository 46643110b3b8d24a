package memberlist_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"slices"
	"strings"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist"
)

// description is the metadata of a member.
type description struct {
	Zone    string `json:"zone,omitempty"`
	Pool    string `json:"pool,omitempty"`
	Service string `json:"service,omitempty"`
}

func (d description) encode() []byte {
	meta, _ := json.Marshal(d)
	return meta
}

// describe reads the metadata of a member. Metadata in another format gives an empty description.
func describe(n *memberlist.Node) (d description) {
	json.Unmarshal(n.Meta, &d)
	return d
}

// Most gossip stays within a zone. Each member has its own zone in its metadata, and Config.Zone reads it from there.
func ExampleConfig_zone() {
	var all []*memberlist.Memberlist
	for i, zone := range []string{"east", "east", "east", "east", "east", "west"} {
		conf := exampleConfig(fmt.Sprint("web-", i))
		conf.Meta = description{Zone: zone}.encode()
		conf.Zone = func(n *memberlist.Node) string { return describe(n).Zone } // "" if the member has none
		list := start(conf, all...)
		defer list.Shutdown()
		all = append(all, list)
	}

	status := all[0].Status()
	for i := 0; i < 600 && (status.ZoneMembers < 5 || status.Members < 6); i++ { // Zone is called in the background
		time.Sleep(100 * time.Millisecond)
		status = all[0].Status()
	}
	fmt.Println(status.Name, "prefers its zone, which has", status.ZoneMembers, "of the", status.Members, "members")
	// Output: web-0 prefers its zone, which has 5 of the 6 members
}

// gatewayConfigs returns the settings of a gateway: for its own pool, and for the pool of all gateways.
func gatewayConfigs(pool string, poolKey, gatewayKey []byte, publicIP, service string) (local, wide *memberlist.Config) {
	local = memberlist.DefaultLANConfig()
	local.Label, local.SecretKey = pool, poolKey
	local.MetricLabels = []metrics.Label{{Name: "pool", Value: pool}} // both report metrics with the same names

	wide = memberlist.DefaultWANConfig()
	wide.Label, wide.SecretKey = "gateways", gatewayKey
	wide.Name = local.Name + "." + pool // unique among all gateways
	wide.BindPort, wide.AdvertisePort = 7947, 7947
	wide.AdvertiseAddr = publicIP // at which the gateways of other pools reach this host
	wide.Meta = description{Pool: pool, Service: service}.encode()
	wide.MetricLabels = []metrics.Label{{Name: "pool", Value: "gateways"}}
	return local, wide
}

// Two pools find each other through gateways. A gateway is a member of its own pool and of the pool of all gateways.
func Example_gateways() {
	newKey := func() []byte {
		key := make([]byte, 32)
		rand.Read(key)
		return key
	}
	gatewayKey := newKey()
	var locals, gateways []*memberlist.Memberlist
	for _, pool := range []string{"eu-1", "us-1"} {
		localConf, wideConf := gatewayConfigs(pool, newKey(), gatewayKey, "127.0.0.1", "api."+pool+".example:443")
		for _, conf := range []*memberlist.Config{localConf, wideConf} { // only because all run in one process here
			conf.BindAddr, conf.BindPort, conf.AdvertisePort, conf.LogOutput = "127.0.0.1", 0, 0, io.Discard
		}
		local := start(localConf) // the other members of the pool join this node
		defer local.Shutdown()
		wide := start(wideConf, gateways...)
		defer wide.Shutdown()
		locals, gateways = append(locals, local), append(gateways, wide)
	}

	var pools []string
	for _, gateway := range gateways[1].Members() {
		d := describe(gateway)
		pools = append(pools, d.Pool+" serves at "+d.Service)
	}
	slices.Sort(pools)
	fmt.Println(strings.Join(pools, "\n"))

	if _, err := locals[1].Join([]string{locals[0].LocalNode().Address()}); err == nil {
		log.Fatal("two pools have become one")
	}
	fmt.Println("a wrong seed is refused: us-1 still has", locals[1].NumMembers(), "member")
	// Output:
	// eu-1 serves at api.eu-1.example:443
	// us-1 serves at api.us-1.example:443
	// a wrong seed is refused: us-1 still has 1 member
}
