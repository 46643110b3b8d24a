package seeds

import (
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"
)

// errorThrough returns the error of Go's HTTP client for a tunnel through a proxy.
func errorThrough(t *testing.T, scheme string, proxy *httptest.Server) error {
	at := &url.URL{Scheme: scheme, Host: proxy.Listener.Addr().String()}
	client := http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(at)}}
	defer client.CloseIdleConnections()
	response, err := client.Get("https://seed.invalid:7946")
	if err == nil {
		response.Body.Close()
		t.Fatal("the proxy has opened a tunnel")
	}
	return err
}

// expectAfterAMinute checks the readiness of a seed whose dials to the other seed fail with err.
func expectAfterAMinute(t *testing.T, err error, want string) {
	for _, err := range []error{err, errors.New("relay: " + err.Error())} {
		t.Log(err)
		inWorld(t, func(w *world) {
			list := w.start(0, withBalancer(func() (int, error) { return 0, err }))
			w.follow(list, fixed(addressOf(0), balancer))
			w.expectReady(55*time.Second, list, "not joined")
			w.expectReady(20*time.Second, list, want)
		})
	}
}

func TestFirstNodeIsReadyIfItsProxyIsDown(t *testing.T) {
	proxy := httptest.NewServer(nil)
	proxy.Close()
	expectAfterAMinute(t, errorThrough(t, "http", proxy), "")
}

func TestFirstNodeIsReadyIfASOCKSProxyHangsUp(t *testing.T) {
	proxy := httptest.NewUnstartedServer(nil)
	proxy.Config.ConnState = func(conn net.Conn, _ http.ConnState) { conn.Close() }
	proxy.Start()
	defer proxy.Close()
	expectAfterAMinute(t, errorThrough(t, "socks5", proxy), "")
}

// Go's client returns only the text of the status, which does not show the step that has failed.
func TestAnswerOfAnHTTPProxyCountsAsARefusal(t *testing.T) {
	for _, status := range []int{407, 502, 503, 504} {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
		}))
		err := errorThrough(t, "http", proxy)
		proxy.Close()
		expectAfterAMinute(t, err, "not joined")
	}
}
