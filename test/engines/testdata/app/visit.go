package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
)

// visit shows which containers have had a volume before this one.
func visit(path string) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	hostname, err := os.Hostname()
	check(err)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	check(err)
	_, err = fmt.Fprintln(f, hostname)
	check(err)
	check(f.Close())
	lines, err := os.ReadFile(path)
	check(err)
	fmt.Print(string(lines))
	<-ctx.Done()
}
