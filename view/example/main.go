// Command example runs one job on three processes. It kills the leader, cuts the next one off, and prints
// who has held the job and when. It fails if two have held it at once.
//
//	go run -C view ./example
//
// member.go is the part to copy. The other files start the processes, disturb them and watch them.
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	run := show
	if os.Getenv(childVar) != "" {
		run = runChild
	}
	err := run(ctx)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "example:", err)
		os.Exit(1)
	}
}

func show(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "view-example")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	c := &cluster{dir: dir, key: make([]byte, 32), lines: make(chan line), record: record{began: time.Now()}}
	rand.Read(c.key)
	ctx, cancel := context.WithCancel(ctx)
	defer c.running.Wait()
	defer cancel() // kills the processes

	c.say("starting a, b and c")
	for _, name := range [replicas]string{"a", "b", "c"} {
		if err := c.start(ctx, name, 0); err != nil {
			return err
		}
	}
	first, err := c.awaitLeader(ctx, nil)
	if err != nil {
		return err
	}

	c.say("killing %s; the others wait until its lease is over", first.name)
	first.kill()
	if _, err := c.awaitLeader(ctx, first); err != nil {
		return err
	}
	c.say("starting %s again", first.name)
	if err := c.start(ctx, first.name, first.port); err != nil {
		return err
	}
	second, err := c.awaitAll(ctx)
	if err != nil {
		return err
	}

	c.say("cutting %s off; it keeps running, and must give the job up by itself", second.name)
	fmt.Fprintln(second.input, "cut")
	if _, err := c.awaitLeader(ctx, second); err != nil {
		return err
	}
	c.say("connecting %s again", second.name)
	fmt.Fprintln(second.input, "mend")
	if _, err := c.awaitAll(ctx); err != nil {
		return err
	}

	c.print()
	if err := c.check(); err != nil {
		return err
	}
	fmt.Println("\nNo two members held the job at once, and each new one had a higher token.")
	return nil
}
