package agent

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/resolve"
	"github.com/swimguard/memberlist/internal/wire"
	"github.com/swimguard/memberlist/seeds"
)

// check checks the flags, and sets the fields that follow from them. Its errors begin with the flag.
func (o *Options) check() error {
	var errLevel, errGroup, errConfig error
	o.level, errLevel = parseLevel(o.log)
	o.gid, errGroup = groupID(o.socketGroup)
	o.Config, errConfig = o.config()
	_, _, errHTTP := net.SplitHostPort(o.http)
	must := func(ok bool, flag, value, be string) error {
		if ok {
			return nil
		}
		return fmt.Errorf("-%s %q: must be %s", flag, value, be)
	}
	return cmp.Or(errLevel, errGroup, errConfig, o.checkToken(), o.on.check(), o.rpc.check(o.plain),
		must(o.http == "" || errHTTP == nil, "http", o.http, "ip:port, such as 127.0.0.1:7980"),
		must(!slices.Contains(strings.Split(o.group, "/"), ""), "group", o.group, "names of tags, such as zone/rack"),
	)
}

// config returns the Config for the flags, without delegates. Its errors name the flag.
func (o *Options) config() (*memberlist.Config, error) {
	c := o.timing.config()
	o.plain = o.plain || o.meta != ""
	if o.plain && len(o.tags) > 0 {
		return nil, errors.New("-plain and -meta exclude -tag: a plain member has no tags, events or queries")
	}
	if size := len(wire.WriteMap(wire.Writer{0}, o.tags, wire.Writer.Text)); size > memberlist.MetaMaxSize { // as package serf encodes them
		return nil, fmt.Errorf("-tag: the tags take %d bytes, and may take %d", size, memberlist.MetaMaxSize)
	}
	var err error
	if o.seeds, err = seeds.Parse(o.join...); err != nil {
		return nil, fmt.Errorf("-join %w", err)
	}
	if o.joinOnce && len(o.join) == 0 {
		return nil, errors.New("-join-once needs an address to -join")
	}
	o.name = cmp.Or(o.name, c.Name)
	c.Name, c.ProbeHistory = o.name, cmp.Or(o.history, -1)
	c.Label, c.DeadNodeReclaimTime = o.label, o.reclaim
	if len(o.meta) > memberlist.MetaMaxSize {
		return nil, fmt.Errorf("-meta: the text takes %d bytes, and may take %d", len(o.meta), memberlist.MetaMaxSize)
	}
	if err := o.addresses(c); err != nil {
		return nil, err
	}
	if err := cmp.Or(o.keys(c), o.identity.apply(c, o.PrintConfig)); err != nil {
		return nil, err
	}
	c.GossipVerifyIncoming, c.GossipVerifyOutgoing = o.plaintext == "refuse", o.plaintext != "send"
	if !c.GossipVerifyIncoming && (!c.EncryptionEnabled() || o.seal != memberlist.SealCompatible) {
		return nil, fmt.Errorf("-plaintext %s needs -key-file or -key, and -seal compatible", o.plaintext)
	}
	if c.SealPolicy = o.seal; o.seal != memberlist.SealCompatible && !c.EncryptionEnabled() {
		return nil, fmt.Errorf("-seal %v needs -key-file or -key", o.seal)
	}
	return c, c.Validate()
}

func (o *Options) addresses(c *memberlist.Config) (err error) {
	if o.bind != "" {
		if c.BindAddr, c.BindPort, err = splitAddress(o.bind, c.BindAddr, c.BindPort); err != nil {
			return fmt.Errorf("-bind %q: %w", o.bind, err)
		}
	}
	c.AdvertisePort = c.BindPort
	if o.advertise != "" {
		if c.AdvertiseAddr, c.AdvertisePort, err = splitAddress(o.advertise, "", c.BindPort); err != nil {
			return fmt.Errorf("-advertise %q: %w", o.advertise, err)
		}
		if c.AdvertiseAddr == "" || net.ParseIP(c.AdvertiseAddr).IsUnspecified() {
			return fmt.Errorf("-advertise %q: must have the IP address at which others reach this member", o.advertise)
		}
	}
	return nil
}

// splitAddress parses ip, ip:port, [ip]:port or :port. host and port are the defaults for
// a missing part.
func splitAddress(text, host string, port int) (string, int, error) {
	h, p, err := net.SplitHostPort(text)
	if err != nil { // there is no port
		h, p = text, strconv.Itoa(port)
	}
	if h != "" || err != nil {
		ip, err := resolve.ParseIP(h)
		if err != nil {
			return "", 0, fmt.Errorf("%q is not an IP address; write ip:port, such as 10.0.0.1:7946", h)
		}
		host = ip.String()
	}
	n, err := strconv.ParseUint(p, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("%q is not a port, 0 to 65535", p)
	}
	return host, int(n), nil
}

// warnOfMistakes logs settings that are valid, but most likely not meant. o is a.o, or what SIGHUP has read.
func (a *Agent) warnOfMistakes(o *Options) {
	if !o.Config.GossipVerifyIncoming {
		a.log.Warn("through this agent a stranger can join, and send events and queries to all members", "plaintext", o.plaintext, "advice", "Finish the move to -plaintext refuse; the verb keys names the next step.")
	}
	for _, h := range o.on.Handlers {
		if h.NeedsMap() && a.o.mapMode != "always" {
			a.log.Warn("a handler waits for trouble or recovered, which this agent does not report", "handler", h.String(), "advice", "Start the agent with -map always.")
		}
	}
	for key, value := range o.tags {
		if _, rest, _ := strings.Cut(value, ","); strings.Contains(rest, "=") {
			a.log.Warn("the value of one tag looks like several tags", "tag", key, "value", value, "advice", "Give each tag its own -tag.")
		}
	}
}
