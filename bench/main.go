// Command bench measures Holdfast beside etcd: the same work with the same number of clients, in short turns, in one run. Each system has
// three members in processes of their own, with a real disk and mutual TLS, and is called through its own Go client. Holdfast runs without
// controllers, except where the table says otherwise.
//
//	go run .                               # all works
//	go run . -works create -clients 1,256  # some
//	go run . -release 74cf0c34             # beside an earlier commit instead of etcd
//
// It prints a table for each comparison. With -out, it also writes each table to a file, the figures as JSON, and plots as SVG. Shared
// machines are noisy, so compare the ratios and the processor time.
//
// make figures runs it for the manual, together with the benchmarks in test/ and in the packages.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/server/v3/etcdmain"
)

type options struct {
	rounds   int
	time     time.Duration
	works    []string
	systems  []string
	clients  []int
	objects  int
	gogc     string
	delay    time.Duration
	out      string
	profiles string
	managerd string
	release  string
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == "etcd" { // a member: see etcd.start
		etcdmain.Main(os.Args[1:])
		return
	}
	if len(os.Args) > 4 && os.Args[1] == "bare" { // see bare.start
		fmt.Fprintln(os.Stderr, serveBare(os.Args[2], os.Args[3], os.Args[4], os.Args[5:]))
		os.Exit(1)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1) //nolint:gocritic // stop only restores the signal
	}
}

func run(ctx context.Context) error {
	o, err := parse()
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "hfbench")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir) //nolint:errcheck // a temporary folder
	systems, err := prepare(ctx, dir, o)
	if err != nil {
		return err
	}
	var all results
	for _, w := range works() {
		if !slices.Contains(o.works, w.name) {
			continue
		}
		if err := all.measure(ctx, w, systems, dir, o); err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
	}
	return all.report(o)
}

// prepare builds the programs in dir, and returns the systems to measure.
func prepare(ctx context.Context, dir string, o options) (all []contender, err error) {
	if o.managerd == "" {
		if o.managerd, err = buildManagerd(ctx, "..", filepath.Join(dir, "managerd")); err != nil {
			return nil, err
		}
	}
	managers := func(h holdfast) func() system {
		h.delay = o.delay
		return func() system { return new(h) }
	}
	swarm := filepath.Join(dir, "swarmkit")
	basics := []string{"create", "transaction", "get", "list"}
	all = []contender{
		{managers(holdfast{program: o.managerd, servesHTTP: slices.Contains(o.works, "http")}), nil},
		{func() system { return &etcd{} }, nil},
		{managers(holdfast{program: o.managerd, controllers: true}), []string{"services", "typed", "transfer"}},
		{managers(holdfast{program: o.managerd, plain: true}), basics},
		{func() system { return &bare{} }, basics},
		{func() system { return &swarmkit{program: swarm} }, []string{"create", "services"}},
	}
	all = slices.DeleteFunc(all, func(c contender) bool { return !slices.Contains(o.systems, c.cluster().name()) })
	if slices.Contains(o.systems, "swarmkit") && (slices.Contains(o.works, "create") || slices.Contains(o.works, "services")) {
		if _, err := build(ctx, "swarmkit", swarm, "."); err != nil {
			return nil, err
		}
	}
	if o.release == "" {
		return all, nil
	}
	old, err := buildRelease(ctx, o.release, dir)
	// The last release runs without controllers and without its HTTP API, and cannot limit the versions of a kind.
	impossible := []string{"http", "services", "one-version"}
	possible := slices.DeleteFunc(slices.Clone(o.works), func(name string) bool { return slices.Contains(impossible, name) })
	return append(all, contender{managers(holdfast{program: old, old: true}), possible}), err
}

func parse() (options, error) {
	var o options
	var chosen, systems, clients string
	flag.IntVar(&o.rounds, "rounds", 10, "how often each system is measured; works that need a new cluster have at most 3 rounds")
	flag.DurationVar(&o.time, "time", time.Second, "how long a system works in a round")
	flag.StringVar(&chosen, "works", usualWorks, "what to measure; there are also full, and strain, which must stand alone")
	flag.StringVar(&systems, "systems", "", "which of "+allSystems+" to measure (default all, or holdfast with -release)")
	flag.StringVar(&clients, "clients", "1,64,256", "numbers of clients for create")
	flag.IntVar(&o.objects, "objects", 20_000, "number of objects for list, get and restart, at least 10,000")
	flag.StringVar(&o.gogc, "gogc", "100", "GOGC of all systems, except in the works with typed values and in memory; empty: their own")
	flag.DurationVar(&o.delay, "round-trip", 0, "time to add to each round trip between Holdfast's managers")
	flag.StringVar(&o.out, "out", "", "`DIRECTORY` for the figures and plots")
	flag.StringVar(&o.profiles, "profiles", "", "`DIRECTORY` for CPU profiles of the managers")
	flag.StringVar(&o.managerd, "managerd", "", "measure this `PROGRAM` instead of building the checkout")
	flag.StringVar(&o.release, "release", "", "also measure this `COMMIT` of Holdfast, or the managerd at this path")
	flag.Parse()
	if systems == "" && o.release != "" {
		systems = "holdfast"
	}
	o.works, o.systems = strings.Split(chosen, ","), strings.Split(cmp.Or(systems, allSystems), ",")
	for _, text := range strings.Split(clients, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return o, fmt.Errorf("-clients: %q is no number of clients", text)
		}
		o.clients = append(o.clients, n)
	}
	return o, o.check()
}

const usualWorks = "create,services,unchecked,together,transaction,get,list,watch,restart," +
	"typed,put,typed-get,transfer,transfer-many,long,one-version,resources,bystanders,lock,http,memory,history"

const allSystems = "holdfast,etcd," + withControllers + "," + plainGRPC + ",bare,swarmkit"

func (o options) check() error {
	for _, name := range o.works {
		if !slices.ContainsFunc(works(), func(w work) bool { return w.name == name }) {
			return fmt.Errorf("-works: there is no work %q", name)
		}
	}
	for _, name := range o.systems {
		if !slices.Contains(strings.Split(allSystems, ","), name) {
			return fmt.Errorf("-systems: there is no system %q", name)
		}
	}
	switch {
	case slices.Contains(o.works, "strain") && len(o.works) > 1:
		return errors.New("-works: strain has a table of its own, so it cannot be combined with other works")
	case o.objects < listed:
		return fmt.Errorf("-objects must be at least %d", listed)
	case o.delay > 0 && !slices.Equal(o.systems, []string{"holdfast"}):
		return errors.New("-round-trip delays only Holdfast, so it needs -release or -systems holdfast")
	}
	return nil
}
