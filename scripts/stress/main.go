// Command stress looks for tests that pass only on an idle machine. It runs the short tests of packages repeatedly for a given time,
// shuffled, with varying GOMAXPROCS and beside busy loops, and lists the tests that failed.
//
//	stress [-time 10m] [-run REGEXP] PACKAGE...
//
// make stress and make stress-processes call it. See docs/contribute/testing.md.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"syscall"
	"time"
)

func main() {
	o := options{out: os.Stdout}
	flag.DurationVar(&o.duration, "time", 10*time.Minute, "how long to start new runs; every package runs at least once")
	flag.StringVar(&o.pattern, "run", "", "run only the tests that match this `REGEXP`")
	flag.IntVar(&o.workers, "p", runtime.NumCPU(), "number of packages that run at the same time")
	busy := flag.Int("busy", runtime.NumCPU(), "number of busy loops")
	flag.Parse()
	if flag.NArg() == 0 || o.workers < 1 {
		flag.Usage()
		os.Exit(2)
	}
	if err := run(o, *busy, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "stress:", err)
		os.Exit(1)
	}
}

func run(o options, busy int, patterns []string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	binaries, err := os.MkdirTemp("", "stress-bin")
	if err != nil {
		return err
	}
	defer os.RemoveAll(binaries) //nolint:errcheck // it is a temporary directory
	packages, err := compile(ctx, binaries, patterns)
	if err != nil {
		return err
	}
	if o.logs, err = os.MkdirTemp("", "stress-logs"); err != nil {
		return err
	}
	defer os.Remove(o.logs) //nolint:errcheck // it stays if it has the log of a failure

	// The loops are threads of this process, so they cannot outlive it.
	runtime.GOMAXPROCS(busy + 1)
	for range busy {
		go spin(ctx)
	}
	return stress(ctx, o, packages)
}

// spin occupies one processor until ctx ends.
func spin(ctx context.Context) {
	for ctx.Err() == nil {
		continue
	}
}
