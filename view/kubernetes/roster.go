// Package kubernetes has a roster for view.Config: the pods of a label selector, read from the API
// server.
//
// Each member must have the name of its pod, and the pod's service account must be allowed to list
// pods. The file deploy/kubernetes-view.yml has that Role and a Deployment. The package uses only
// the standard library.
package kubernetes

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	podAccount = "/var/run/secrets/kubernetes.io/serviceaccount"

	pageSize     = "250"
	maxPages     = 400
	maxPageBytes = 64 << 20
)

// Config says which pods to list. Inside a pod, only Selector is needed.
type Config struct {
	// Selector is a label selector such as "app=worker". It must match every pod that runs a
	// member, of all revisions and colours, and no other pod.
	Selector string

	// Server is the URL of the API server. The default comes from KUBERNETES_SERVICE_HOST and
	// KUBERNETES_SERVICE_PORT.
	Server string

	// AccountDir has the files token, ca.crt and namespace. The default is the pod's service
	// account.
	AccountDir string
}

// Roster returns a function for view.Config.Roster. It reads the files of the account, and contacts
// no server yet. It fails if it cannot read them, if Selector is empty, or if it has no HTTPS
// address of the server, as outside a pod.
//
// The function makes a consistent read, and returns the names of the pods, also of terminating and
// unreachable ones. It leaves out only pods that certainly run no process: those that have ended,
// and those for which there is no node. Such a pod may return with a persistent volume, so do not
// put view.Config.Dir on one.
func Roster(conf Config) (func(context.Context) ([]string, error), error) {
	if strings.TrimSpace(conf.Selector) == "" {
		return nil, errors.New(`kubernetes: Selector is empty; give the labels of the group's pods, such as "app=worker"`)
	}
	if host := os.Getenv("KUBERNETES_SERVICE_HOST"); conf.Server == "" && host == "" {
		return nil, errors.New("kubernetes: this process is not in a pod, because KUBERNETES_SERVICE_HOST is not set")
	} else if conf.Server == "" {
		conf.Server = "https://" + net.JoinHostPort(host, cmp.Or(os.Getenv("KUBERNETES_SERVICE_PORT"), "443"))
	}
	server, err := url.Parse(conf.Server)
	if err != nil || server.Scheme != "https" || server.Host == "" {
		return nil, fmt.Errorf("kubernetes: Server is %q, and must be a URL that begins with https://", conf.Server)
	}
	dir := cmp.Or(conf.AccountDir, podAccount)
	if _, err := readAccount(dir); err != nil {
		return nil, err
	}
	return func(ctx context.Context) ([]string, error) {
		// Read the account for each call, because the kubelet rotates the token and the CA.
		a, err := readAccount(dir)
		if err != nil {
			return nil, err
		}
		defer a.transport.CloseIdleConnections()
		return a.list(ctx, server, conf.Selector)
	}, nil
}

type account struct {
	namespace, token string
	transport        *http.Transport
}

func readAccount(dir string) (*account, error) {
	var texts [3]string
	for i, name := range []string{"namespace", "token", "ca.crt"} {
		path := filepath.Join(dir, name)
		b, err := os.ReadFile(path)
		if err != nil {
			return nil, fmt.Errorf("kubernetes: %w; the pod needs automountServiceAccountToken", err)
		}
		texts[i] = strings.TrimSpace(string(b))
		if texts[i] == "" {
			return nil, fmt.Errorf("kubernetes: %s is empty", path)
		}
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(texts[2])) {
		return nil, fmt.Errorf("kubernetes: %s has no certificate", filepath.Join(dir, "ca.crt"))
	}
	return &account{texts[0], texts[1], &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}}, nil
}

// page is one answer of the API server: a part of the list of pods, or an error.
type page struct {
	Kind, Message string
	Metadata      struct{ Continue string }
	Items         []pod
}

type pod struct {
	Metadata struct{ Name string }
	Spec     struct{ NodeName string }
	Status   struct {
		Phase      string
		Conditions []condition
	}
}

type condition struct{ Type, Status string }

// mayRun reports whether the pod may have a running process. That includes the phase Pending,
// because a Kubernetes node that is cut off cannot report that the pod has started.
func (p *pod) mayRun() bool {
	unschedulable := p.Spec.NodeName == "" && slices.Contains(p.Status.Conditions, condition{"PodScheduled", "False"})
	return !unschedulable && p.Status.Phase != "Succeeded" && p.Status.Phase != "Failed"
}

// list returns the names of the matching pods that may be running. It sends no resourceVersion, so
// the server answers with its most recent state, and all pages belong to that snapshot.
func (a *account) list(ctx context.Context, server *url.URL, selector string) (names []string, err error) {
	pods := server.JoinPath("api/v1/namespaces", a.namespace, "pods")
	query := url.Values{"labelSelector": {selector}, "limit": {pageSize}}
	for range maxPages {
		pods.RawQuery = query.Encode()
		p, err := a.get(ctx, pods.String())
		if err != nil {
			return nil, fmt.Errorf("kubernetes: list the pods %q in the namespace %q: %w", selector, a.namespace, err)
		}
		for _, pod := range p.Items {
			if pod.mayRun() {
				names = append(names, pod.Metadata.Name)
			}
		}
		if p.Metadata.Continue == "" {
			return names, nil
		}
		query.Set("continue", p.Metadata.Continue)
	}
	return nil, fmt.Errorf("kubernetes: the list of the pods %q has more than %d pages", selector, maxPages)
}

// get fetches one page. It follows no redirect and uses no proxy, so that the token goes only to
// the API server.
func (a *account) get(ctx context.Context, address string) (*page, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json")
	request.Header.Set("Authorization", "Bearer "+a.token)
	response, err := a.transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	p := new(page)
	switch err := json.NewDecoder(io.LimitReader(response.Body, maxPageBytes)).Decode(p); {
	case response.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s: %.500s", response.Status, cmp.Or(p.Message, "no reason given"))
	case err != nil:
		return nil, fmt.Errorf("read the answer: %w", err)
	case p.Kind != "PodList":
		return nil, errors.New("the answer is no PodList")
	}
	return p, nil
}
