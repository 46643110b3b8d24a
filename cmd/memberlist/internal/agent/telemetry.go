package agent

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	metrics "github.com/hashicorp/go-metrics"

	"github.com/swimguard/memberlist/status"
)

// telemetryOptions are the flags that send the log to syslog, and the metrics to statsd or
// statsite.
type telemetryOptions struct {
	syslog                     bool
	facility, statsd, statsite string
	// dump makes SIGUSR1 print the metrics of the last minute on standard error.
	dump bool
}

func (o *telemetryOptions) addFlags(fs *flag.FlagSet) {
	fs.BoolVar(&o.syslog, "syslog", false, "send the log to syslog too")
	fs.StringVar(&o.facility, "syslog-facility", "LOCAL0", "`name` of the facility for -syslog")
	fs.StringVar(&o.statsd, "statsd-addr", "", "send the metrics to statsd at this `host:port`")
	fs.StringVar(&o.statsite, "statsite-addr", "", "send the metrics to statsite at this `host:port`")
}

// facilities are the names of the syslog facilities. The index of each is its number in RFC 5424.
var facilities = strings.Fields("KERN USER MAIL DAEMON AUTH SYSLOG LPR NEWS UUCP CRON AUTHPRIV FTP NTP AUDIT ALERT CLOCK LOCAL0 LOCAL1 LOCAL2 LOCAL3 LOCAL4 LOCAL5 LOCAL6 LOCAL7")

func (o *telemetryOptions) facilityNumber() int {
	return slices.Index(facilities, strings.ToUpper(o.facility))
}

func (o *telemetryOptions) check() error {
	for flag, addr := range map[string]string{"statsd-addr": o.statsd, "statsite-addr": o.statsite} {
		_, port, err := net.SplitHostPort(addr)
		if err == nil {
			_, err = net.LookupPort("", port)
		}
		if addr != "" && (err != nil || port == "") {
			return fmt.Errorf("-%s: must be host:port, such as 127.0.0.1:8125", flag)
		}
	}
	if !o.syslog {
		return nil
	} else if o.facilityNumber() < 0 {
		return errors.New("-syslog-facility: must be a name such as DAEMON, USER or LOCAL0 to LOCAL7")
	}
	w, err := dialSyslog(o.facilityNumber(), "")
	if err != nil {
		return fmt.Errorf("-syslog: no syslog daemon takes the log: %w", err)
	}
	return w.Close()
}

// export sends the process's metrics to the configured sinks too, until the process ends. They have
// the names that Serf's agent uses.
func (o *telemetryOptions) export(own *status.MetricSink) {
	var sinks metrics.FanoutSink
	if o.statsd != "" {
		sink, _ := metrics.NewStatsdSink(o.statsd) // connects in the background
		sinks = append(sinks, sink)
	}
	if o.statsite != "" {
		sink, _ := metrics.NewStatsiteSink(o.statsite)
		sinks = append(sinks, sink)
	}
	naming := metrics.DefaultConfig("serf-agent")
	naming.EnableHostname = len(sinks) > 0
	if o.dump {
		const interval = 10 * time.Second
		if len(sinks) == 0 {
			// Read Go's runtime statistics only once per interval. The dump shows no more than
			// that, and each reading briefly stops the process.
			naming.ProfileInterval = interval
		}
		recent := metrics.NewInmemSink(interval, time.Minute)
		metrics.DefaultInmemSignal(recent)
		sinks = append(sinks, recent)
	}
	if len(sinks) > 0 {
		named, _ := metrics.New(naming, sinks)
		metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, metrics.FanoutSink{own, named})
	}
}

// flush waits until the last metrics, such as those of the leave, are sent. It sleeps, because the
// sinks send every 100 ms and have no method to flush them.
func (o *telemetryOptions) flush() {
	if o.statsd+o.statsite != "" {
		time.Sleep(200 * time.Millisecond)
	}
}
