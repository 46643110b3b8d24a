package hooks

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/swimguard/memberlist/internal/wait"
)

const postTimeout = 5 * time.Second

var retryAfter = [...]time.Duration{time.Second, 4 * time.Second, 16 * time.Second}

// post sends an event to a webhook, up to four times.
func (r *Runner) post(to *url.URL, body, key []byte) error {
	header := http.Header{"Content-Type": {"application/json"}, "User-Agent": {"memberlist"}, "Idempotency-Key": {rand.Text()}}
	if len(key) > 0 {
		mac := hmac.New(sha256.New, key)
		mac.Write(body)
		header.Set("X-Memberlist-Signature", fmt.Sprintf("sha256=%x", mac.Sum(nil)))
	}
	for attempt := 0; ; attempt++ {
		again, err := r.postOnce(to, header, body)
		if !again || attempt == len(retryAfter) || !wait.Sleep(r.ctx, retryAfter[attempt]) {
			return err
		}
	}
}

// postOnce reports whether a further attempt can help. It follows no redirect, because most turn the POST into a GET.
func (r *Runner) postOnce(to *url.URL, header http.Header, body []byte) (again bool, err error) {
	request, err := http.NewRequestWithContext(r.ctx, http.MethodPost, to.String(), bytes.NewReader(body))
	if err != nil {
		return false, withoutAddress(err, to)
	}
	request.Header = header
	client := http.Client{Transport: r.transport, Timeout: postTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	answer, err := client.Do(request)
	if err != nil {
		return true, withoutAddress(err, to)
	}
	answer.Body.Close()
	code := answer.StatusCode
	if code/100 == 2 {
		return false, nil
	}
	again = code >= 500 || code == http.StatusRequestTimeout || code == http.StatusTooManyRequests
	return again, fmt.Errorf("the answer is %d %s", code, http.StatusText(code))
}

// withoutAddress returns the cause of err, because the errors around it name the URL and its IP address.
func withoutAddress(err error, to *url.URL) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	if _, ok := err.(x509.HostnameError); ok {
		return errors.New("the certificate is for another host")
	}
	return errors.New(strings.ReplaceAll(err.Error(), to.Hostname(), "HOST"))
}
