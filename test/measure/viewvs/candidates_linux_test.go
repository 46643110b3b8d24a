package viewvs

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"syscall"
	"time"

	"github.com/swimguard/memberlist"
	"github.com/swimguard/memberlist/view"
)

// runViewCandidate leaves the group at SIGTERM, and stops itself as the leader at SIGUSR1.
func runViewCandidate(name, port, dir string, seeds []string) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	conf := memberlist.DefaultLANConfig()
	conf.Name, conf.BindAddr = name, "127.0.0.1"
	conf.BindPort, err = strconv.Atoi(port)
	if err != nil {
		return err
	}
	list, err := memberlist.Create(conf)
	if err != nil {
		return err
	}
	group, err := view.Start(list, view.Config{Expect: candidates, Dir: dir, Lease: lease})
	if err != nil {
		return err
	}
	list.Join(seeds) // a seed that is still down joins this member later
	say("address", list.LocalNode().Address())
	go stopOnRequest(group)
	go statusLoop(group)
	go func() {
		for v, err := range group.Views(ctx) {
			if err == nil {
				say("view", v.Leader)
			}
		}
	}()
	defer list.Leave(lease)
	defer group.Leave(context.Background())
	return group.Lead(ctx, func(ctx context.Context, token uint64) error {
		say("leads", token)
		<-ctx.Done()
		return nil
	})
}

// stopOnRequest stops the process between two calls of Owns. So the second call does not wait until
// a timer or a message has told the member anything.
func stopOnRequest(group *view.Group) {
	request := make(chan os.Signal, 1)
	signal.Notify(request, syscall.SIGUSR1)
	<-request
	runtime.GOMAXPROCS(1) // or another thread would run the timers first
	runtime.LockOSThread()
	for range time.Tick(time.Millisecond) {
		if _, ok := group.Owns(view.Leadership); ok {
			break
		}
	}
	say("stops", "")
	syscall.Tgkill(os.Getpid(), syscall.Gettid(), syscall.SIGSTOP)
	_, ok := group.Owns(view.Leadership)
	say("owns", ok)
}

// statusLoop tells the member's role while the group is whole, and an empty role while it is not.
func statusLoop(group *view.Group) {
	last := ""
	for range time.Tick(250 * time.Millisecond) {
		role := ""
		if s := group.Status(); s.Members == candidates && s.Spare == 2 && s.LeaseLeft > 0 {
			role = string(s.Role)
		}
		if role != last {
			say("role", role)
		}
		last = role
	}
}

// runEtcdCandidate takes part in etcd's election, and renews its lease three times in a lease, as etcd's client does.
func runEtcdCandidate(server string) error {
	var granted struct{ ID string }
	if err := post(server+"/v3/lease/grant", 0, map[string]any{"TTL": lease.Seconds()}, &granted); err != nil {
		return err
	}
	say("lease", granted.ID)
	go func() {
		var won struct{ Leader struct{ Rev string } }
		if err := post(server+"/v3/election/campaign", 0, map[string]any{"name": []byte("job"), "lease": granted.ID}, &won); err != nil {
			log.Fatal(err)
		}
		say("leads", won.Leader.Rev)
	}()
	for tick := time.Tick(lease / 3); ; {
		<-tick
		var renewed struct{ Result *struct{ TTL string } }
		if err := post(server+"/v3/lease/keepalive", lease/3, granted, &renewed); err != nil {
			log.Print(err) // the servers have no leader
		} else if renewed.Result != nil && renewed.Result.TTL == "" {
			return syscall.Exec(os.Args[0], os.Args, nil) // the lease has ended, so the candidate starts again
		}
	}
}

// post calls etcd's JSON gateway. A timeout of 0 means none.
func post(url string, timeout time.Duration, request, answer any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	response, err := (&http.Client{Timeout: timeout}).Post(url, "application/json", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s: %s", url, response.Status, body)
	}
	return json.Unmarshal(body, answer)
}
