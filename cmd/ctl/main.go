// Ctl is the command-line client of a Holdfast cluster. It calls the API of the managers and keeps no state itself.
//
//	ctl service create --name web --replicas 3 nginx:alpine
//	ctl service ls
package main

import (
	"context"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"holdfast/cmd/ctl/internal/cmd/lock"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/cmd/ctl/internal/root/complete"
	"holdfast/internal/cli"
)

func main() {
	postponeCollection()
	lock.RunKeeper()
	exitOnInterrupt()
	os.Exit(run(os.Args[1:], cli.System(), os.Environ(), time.Now))
}

// run runs one command and returns its exit code.
func run(args []string, streams cli.Streams, environ []string, clock func() time.Time) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	env := &command.Env{Streams: streams, Environ: environ, Clock: clock}
	ctl := root.For(env, args)
	ctl.SetArgs(args)
	var err error
	if complete.Asked(args) { // other commands start faster without it
		ctl.SetErr(io.Discard)
		err = complete.Register(env, ctl)
	}
	if err == nil {
		err = ctl.ExecuteContext(ctx)
	}
	cli.Report(streams.Err, err)
	return cli.ExitCode(err)
}
