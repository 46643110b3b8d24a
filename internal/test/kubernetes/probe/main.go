//go:build unix

// Command probe is the part of make kubernetes that runs in pods.
//
//	probe load URL     stores 50 keys a second below URL, and prints a line for each request
//	probe stop|kill    sends SIGSTOP or SIGKILL to the worker of this pod
package main

import (
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 2 && args[0] == "load":
		load(args[1])
	case len(args) == 1 && args[0] == "stop":
		err = signalWorker(syscall.SIGSTOP)
	case len(args) == 1 && args[0] == "kill":
		err = signalWorker(syscall.SIGKILL)
	default:
		err = errors.New("usage: probe load URL | stop | kill")
	}
	if err != nil {
		log.Fatal(err)
	}
}

// load opens a connection for each request, so that the Service chooses a pod each time. It never retries.
func load(url string) {
	client := &http.Client{Timeout: 3 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	for range time.Tick(time.Second / 50) {
		go func() {
			if err := put(client, url+strconv.Itoa(rand.N(1000))); err != nil {
				fmt.Println("failed:", err)
				return
			}
			fmt.Println("ok")
		}()
	}
}

func put(client *http.Client, url string) error {
	request, err := http.NewRequest(http.MethodPut, url, strings.NewReader("value"))
	if err != nil {
		return err
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	return nil
}

// signalWorker needs a pod with shareProcessNamespace, because process 1 ignores these signals from its own container.
func signalWorker(signal syscall.Signal) error {
	entries, err := os.ReadDir("/proc")
	if err != nil {
		return err
	}
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name())
		program, _ := os.Readlink("/proc/" + entry.Name() + "/exe")
		if pid > 1 && strings.HasPrefix(program, "/memberlist-check/worker") {
			fmt.Println("signalling", pid) // first, because the end of the worker ends this process too
			return syscall.Kill(pid, signal)
		}
	}
	return errors.New("no worker runs in this pod")
}
