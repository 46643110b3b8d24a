package agent

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/human"
)

// console is the standard output of an agent that is invoked as serf. It prints a banner with the
// main settings, and then the log.
type console struct {
	level slog.LevelVar // the log level; also used when not invoked as serf
	out   io.Writer     // never blocks; nil with -json, or if not invoked as serf

	// steps logs the progress lines that scripts wait for in Serf's log. It discards them if the
	// command is not invoked as serf.
	steps *slog.Logger

	mu     sync.Mutex
	held   []byte // log lines that are buffered until the banner is printed
	flowed bool
}

// say prints a line that is not part of the log.
func (c *console) say(format string, args ...any) {
	if c.out != nil {
		fmt.Fprintf(c.out, format+"\n", args...)
	}
}

// banner prints the start-up lines that scripts look for in the output of Serf's agent.
func (c *console) banner(o *Options) {
	conf := o.Config
	address := func(host string, port int) string { return "'" + net.JoinHostPort(host, strconv.Itoa(port)) + "'" }
	fact := func(name string, value any) { c.say("%31s: %v", name, value) }
	if o.serf.iface != "" {
		c.say("==> Using interface '%s' address '%s'", o.serf.iface, conf.BindAddr)
	}
	c.say("==> Starting Serf agent...\n==> Starting Serf agent RPC...\n==> Serf agent running!")
	fact("Node name", "'"+human.Text(conf.Name)+"'")
	fact("Bind addr", address(conf.BindAddr, conf.BindPort))
	if o.advertise != "" && conf.AdvertiseAddr != "" {
		c.say("    Advertise addr: %s", address(conf.AdvertiseAddr, conf.AdvertisePort))
	}
	fact("RPC addr", "'"+o.rpc.addr+"'")
	fact("Encrypted", conf.EncryptionEnabled())
	fact("Snapshot", o.serf.conf.SnapshotPath != "")
	fact("Profile", o.timing.profile)
	fact("Message Compression Enabled", conf.EnableCompression)
}

// flow prints the buffered log lines. Later lines are then printed at once.
func (c *console) flow() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.flowed && c.out != nil {
		c.say("\n==> Log data will now stream in as it occurs:\n")
		c.out.Write(c.held)
	}
	c.flowed, c.held = true, nil
}

func (c *console) log(at time.Time, level slog.Level, text string) {
	line := fmt.Sprintf("    %s [%s] %s\n", at.Format("2006/01/02 15:04:05"), levelWord(level), text)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.flowed {
		io.WriteString(c.out, line)
	} else if len(c.held) < spoolMax {
		c.held = append(c.held, line...)
	}
}

func levelWord(level slog.Level) string { return strings.Replace(level.String(), "ERROR", "ERR", 1) }

// lineHandler is a slog.Handler that turns each record into a text such as "agent: joined
// status=...".
type lineHandler struct {
	level slog.Leveler
	write func(at time.Time, level slog.Level, text string)
	attrs []slog.Attr
}

var hasLayer = regexp.MustCompile(`^(serf|memberlist): `)

func (h lineHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= h.level.Level()
}

func (h lineHandler) WithGroup(string) slog.Handler { return h }

func (h lineHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return lineHandler{h.level, h.write, slices.Concat(h.attrs, attrs)}
}

func (h lineHandler) Handle(_ context.Context, r slog.Record) error {
	text := r.Message
	if !hasLayer.MatchString(text) {
		text = "agent: " + text
	}
	r = r.Clone()
	r.AddAttrs(h.attrs...)
	for attr := range r.Attrs {
		text += fmt.Sprintf(" %s=%q", attr.Key, attr.Value.Resolve().String())
	}
	h.write(r.Time, r.Level, human.Text(text))
	return nil
}

// libraryLog passes the library's log lines, such as "[INFO] serf: EventMemberJoin: a", to a
// slog.Logger.
type libraryLog struct{ *slog.Logger }

func (l libraryLog) Write(line []byte) (int, error) {
	word, text, _ := strings.Cut(strings.TrimSpace(string(line)), " ")
	level, _ := parseLevel(strings.Trim(word, "[]"))
	l.Log(context.Background(), level, text)
	return len(line), nil
}
