// Command stress looks for tests that fail only rarely. It repeats the short tests of packages for a given time, shuffled and with varying
// GOMAXPROCS, and lists the tests that failed. make stress and make stress-processes call it. See docs/contribute/testing.md.
//
//	stress [-time 10m] [-run REGEXP] [-search NAME] [-seed NUMBER] [-words WORD,...] PACKAGE...
//
// Three searches take turns:
//
//   - ids makes the IDs of internal/model/id begin with and contain short words. It runs the tests of one file at a time, with words from
//     the string literals of that file. It finds tests that look for a word in a text that has IDs, or for a name that may begin an ID.
//   - delays makes Go's runtime delay goroutines for up to 20 ms where they use channels, locks and sockets. It finds code that expects
//     one goroutine to be faster than another, also inside a synctest bubble.
//   - load runs whole packages beside busy loops. It finds tests that need an idle machine, or that disturb each other.
//
// No search uses the race detector, which changes the timing so much that it hides some hangs.
//
// The first two searches need changed code, which a build overlay provides. The product has no switch for them. All searches share one
// build, in which environment variables switch the changes on. The seed of a run decides the order of the tests, GOMAXPROCS, and the
// places that are delayed. It does not decide the IDs or the operating system's scheduling, so a failure may need several runs to recur.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"syscall"
	"time"
)

func main() {
	o := options{out: os.Stdout}
	flag.DurationVar(&o.duration, "time", 10*time.Minute, "how long to start new runs; every package runs at least once")
	flag.DurationVar(&o.timeout, "timeout", 30*time.Minute, "how long one run may take")
	flag.StringVar(&o.pattern, "run", "", "run only the tests that match this `REGEXP`")
	flag.StringVar((*string)(&o.search), "search", "", "run only one search: ids, delays or load")
	flag.Int64Var(&o.seed, "seed", 0, "the seed of every run, instead of a random one")
	flag.IntVar(&o.workers, "p", runtime.NumCPU(), "number of packages that run at the same time")
	flag.IntVar(&o.busy, "busy", 1, "number of busy loops beside each package in the search load")
	words := flag.String("words", "", "the `WORDS` for IDs, separated by commas, instead of words from the tests")
	overlayFile := flag.String("extend-overlay", "", "only add the changes for the searches to this overlay `FILE`, to build other programs")
	flag.Parse()
	o.words = strings.FieldsFunc(*words, func(r rune) bool { return r == ',' })

	var err error
	switch {
	case *overlayFile != "":
		err = extendOverlay(context.Background(), *overlayFile, allPatches())
	case flag.NArg() == 0 || o.workers < 1:
		flag.Usage()
		os.Exit(2)
	default:
		err = run(o, flag.Args())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "stress:", err)
		os.Exit(1)
	}
}

func run(o options, patterns []string) error {
	if err := o.validate(); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	binaries, err := os.MkdirTemp("", "stress-bin")
	if err != nil {
		return err
	}
	defer os.RemoveAll(binaries) //nolint:errcheck // it is a temporary directory
	packages, err := compile(ctx, binaries, allPatches(), patterns)
	if err != nil {
		return err
	}
	if o.logs, err = os.MkdirTemp("", "stress-logs"); err != nil {
		return err
	}
	defer os.Remove(o.logs) //nolint:errcheck // it stays if it has the log of a failure

	runtime.GOMAXPROCS(o.workers*o.busy + 1) // each busy loop needs a thread of its own
	return stress(ctx, o, packages)
}
