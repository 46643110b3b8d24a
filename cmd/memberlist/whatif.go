package main

import (
	"errors"
	"flag"
	"strconv"
	"strings"
	"time"

	"github.com/swimguard/memberlist/cmd/memberlist/internal/agent"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/option"
	"github.com/swimguard/memberlist/cmd/memberlist/internal/whatif"
)

// clusterFlags adds the flags that describe the hypothetical cluster of advise and simulate. After
// the flags are parsed, the returned function gives that cluster.
func clusterFlags(fs *flag.FlagSet, mostMembers int) (cluster func() (whatif.Cluster, error)) {
	var c whatif.Cluster
	option.Number(fs, &c.Members, "n", 100, 2, mostMembers, "`number` of members")
	option.Time(fs, &c.RTT, "rtt", time.Millisecond, 10*time.Microsecond, 10*time.Second, "`time` of a round trip between two members")
	fs.Func("loss", "`share` of the packets that are lost, such as 1%", func(text string) error {
		number, hasUnit := strings.CutSuffix(text, "%")
		percent, err := strconv.ParseFloat(number, 64)
		c.Loss = percent / 100
		isPercentage := hasUnit && 0 < percent && percent <= 100
		if err == nil && (percent == 0 || isPercentage) { // 0 needs no unit
			return nil
		}
		return errors.New("must be from 0% to 100%, with the percent sign")
	})
	config := agent.TimingFlags(fs)
	return func() (whatif.Cluster, error) {
		c.Config = *config()
		if err := c.Config.Validate(); err != nil {
			return c, usagef("%v", err)
		}
		return c, nil
	}
}
