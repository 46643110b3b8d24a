package agent

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/internal/resolve"
)

// check checks the flags, and sets the fields that follow from them. Its errors begin with the flag.
func (o *Options) check() error {
	var errLevel, errGroup, errConfig error
	o.level, errLevel = parseLevel(o.log)
	o.gid, errGroup = groupID(o.socketGroup)
	o.Config, errConfig = o.config()
	_, _, errHTTP := net.SplitHostPort(o.http)
	must := func(ok bool, flag string, value any, be string) error {
		if ok {
			return nil
		}
		return fmt.Errorf("-%s %q: must be %s", flag, fmt.Sprint(value), be)
	}
	return cmp.Or(errLevel, errGroup, errConfig, o.on.check(), o.rpc.check(o.plain),
		must(o.events == "text" || o.events == "json", "events", o.events, "text or json"),
		must(o.logFormat == "text" || o.logFormat == "json", "log-format", o.logFormat, "text or json"),
		must(o.http == "" || errHTTP == nil, "http", o.http, "ip:port, such as 127.0.0.1:7980"),
		must(o.mapMode == "on-demand" || o.mapMode == "always" || o.mapMode == "off", "map", o.mapMode, "on-demand, always or off"),
		must(o.mapRate >= 2000, "map-rate", o.mapRate, "at least 2000"),
		must(!slices.Contains(strings.Split(o.group, "/"), ""), "group", o.group, "names of tags, such as zone/rack"),
		must(0 <= o.history && o.history <= 24*time.Hour, "history", o.history, "from 0 to 24h"),
		must(o.expect > 0, "expect", o.expect, "at least 1"),
	)
}

// config returns the Config for the flags, without delegates. Its errors name the flag.
func (o *Options) config() (*memberlist.Config, error) {
	var c *memberlist.Config
	switch o.profile {
	case "lan":
		c = memberlist.DefaultLANConfig()
	case "wan":
		c = memberlist.DefaultWANConfig()
	case "local":
		c = memberlist.DefaultLocalConfig()
	default:
		return nil, fmt.Errorf("-profile %q: must be lan, wan or local", o.profile)
	}
	o.plain = o.plain || o.meta != ""
	if o.plain && (len(o.tags) > 0 || o.stdin) {
		return nil, errors.New("-plain and -meta exclude -tag and -stdin: a plain member has no tags, events or queries")
	}
	if o.leaveTimeout <= 0 {
		return nil, fmt.Errorf("-leave-timeout %v: must be positive", o.leaveTimeout)
	}
	for _, address := range o.join { // the library would not try such an address again
		if _, err := resolve.IPAddress(address, 0); err != nil && !isList(address) {
			return nil, fmt.Errorf("-join %q: %w", address, err)
		}
	}
	if o.joinOnce && len(o.join) == 0 {
		return nil, errors.New("-join-once needs an address to -join")
	}
	o.name = cmp.Or(o.name, c.Name)
	c.Name, c.ProbeHistory = o.name, cmp.Or(o.history, -1)
	c.Label = o.label
	if o.reclaim < 0 {
		return nil, fmt.Errorf("-reclaim %v: must not be negative", o.reclaim)
	}
	c.DeadNodeReclaimTime = o.reclaim
	if o.restartTolerance < 0 {
		return nil, fmt.Errorf("-restart-tolerance %v: must not be negative", o.restartTolerance)
	}
	c.Wires, c.RestartTolerance = o.wires, o.restartTolerance
	if len(o.meta) > memberlist.MetaMaxSize {
		return nil, fmt.Errorf("-meta of %d bytes: at most %d", len(o.meta), memberlist.MetaMaxSize)
	}
	if err := cmp.Or(o.timing.apply(c), o.addresses(c)); err != nil {
		return nil, err
	}
	if err := cmp.Or(o.keys(c), o.identity.apply(c, o.PrintConfig)); err != nil {
		return nil, err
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
		if c.AdvertiseAddr == "" {
			return fmt.Errorf("-advertise %q: an IP address is missing", o.advertise)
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
			return "", 0, fmt.Errorf("%q is not an IP address", h)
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
