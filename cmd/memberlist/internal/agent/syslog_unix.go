//go:build unix

package agent

import (
	"io"
	"log/syslog"
	"strings"
)

// dialSyslog connects to the local syslog daemon. The writer expects lines such as "[INFO] text".
func dialSyslog(facility int, tag string) (io.WriteCloser, error) {
	w, err := syslog.New(syslog.Priority(facility<<3), tag)
	return syslogWriter{w}, err
}

type syslogWriter struct{ *syslog.Writer }

// Write sends a line with the syslog priority that Serf's agent uses for its level. For example,
// INFO becomes a notice.
func (w syslogWriter) Write(line []byte) (int, error) {
	level, text, _ := strings.Cut(string(line), " ")
	send, ok := map[string]func(string) error{"[DEBUG]": w.Info, "[WARN]": w.Warning, "[ERR]": w.Err}[level]
	if !ok {
		send = w.Notice
	}
	return len(line), send(text)
}
