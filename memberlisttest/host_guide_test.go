package memberlisttest_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/memberlisttest"
)

// webService serves HTTP on port 80, and has a client for the other members.
type webService struct {
	list   *memberlist.Memberlist
	server http.Server
	client http.Client
}

func (s *webService) Memberlist() *memberlist.Memberlist { return s.list }

func (s *webService) Shutdown(ctx context.Context) error {
	return errors.Join(s.list.Leave(time.Second), s.list.Shutdown(), s.server.Shutdown(ctx))
}

func startWebService(conf *memberlist.Config, join []string, listener net.Listener, peers http.RoundTripper) (*webService, error) {
	list, err := memberlist.Create(conf)
	if err != nil {
		return nil, err
	}
	s := &webService{list: list, client: http.Client{Transport: peers, Timeout: 5 * time.Second}}
	s.server.Handler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) { time.Sleep(3 * time.Second) })
	go s.server.Serve(listener)
	_, err = list.Join(join)
	return s, err
}

func newWebService(conf *memberlist.Config, join []string) (*webService, error) {
	host := memberlisttest.HostOf(conf)
	listener, err := host.Listen("tcp", ":80")
	if err != nil {
		return nil, err
	}
	return startWebService(conf, join, listener, &http.Transport{DialContext: host.DialContext})
}

func TestPartitionStopsHTTP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := memberlisttest.NewClusterWithSeeds(t, 3, newWebService)
		c.Network.Partition([]string{"n3"})
		if _, err := c.Member("n1").client.Head("http://n3/"); err == nil {
			t.Error("a request has crossed the partition")
		}
		outside := http.Client{Transport: &http.Transport{DialContext: c.Network.DialContext}}
		if _, err := outside.Head("http://n3/"); err != nil {
			t.Error(err)
		}
	})
}
