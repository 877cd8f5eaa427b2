// Command bench measures Holdfast beside etcd: the same work with the same number of clients, in turn, in one run. Each
// system has three members in processes of their own, with a real disk, mutual TLS and the same setting for the garbage
// collector. Holdfast runs without controllers, except where the table says otherwise.
//
//	go run . -rounds 3 -time 5s            # all works
//	go run . -works create -clients 1,256  # some
//	go run . -release 74cf0c34             # beside an earlier commit instead of etcd
//
// It prints a table for each comparison. With -out, it also writes each table to a file, the figures as JSON, and plots as SVG. Shared
// machines are noisy, so compare the ratios and the processor time.
//
// To update the manual, copy the tables to the directory figures and the plots to docs/reference/plots, and run make generate. The other
// files in figures hold the results of the benchmarks in test/ and in the packages.
package main

import (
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
	rounds  int
	time    time.Duration
	works   []string
	clients []int
	objects int
	gogc    string
	out     string
	release string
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
	for round := range o.rounds {
		inTurn := slices.Clone(systems)
		if round%2 == 1 {
			slices.Reverse(inTurn)
		}
		for _, fresh := range inTurn {
			name := fresh().name()
			for i, works := range worksOf(name, o.works) {
				own := o
				own.works = works
				if len(works) == 0 {
					continue
				}
				if err := all.measure(ctx, fresh(), filepath.Join(dir, fmt.Sprintf("%s%d-%d", name, round, i)), own); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
			}
		}
	}
	return all.report(o)
}

// prepare builds the programs in dir. It returns a function for each system to measure, which returns a new cluster.
func prepare(ctx context.Context, dir string, o options) ([]func() system, error) {
	managerd, err := build(ctx, "..", "./cmd/managerd", filepath.Join(dir, "managerd"))
	if err != nil {
		return nil, err
	}
	systems := []func() system{func() system { return &holdfast{program: managerd} }}
	if o.release != "" {
		old, err := buildRelease(ctx, o.release, dir)
		return append(systems, func() system { return &holdfast{program: old, old: true} }), err
	}
	systems = append(systems, func() system { return &etcd{} }, func() system { return &bare{} })
	if !slices.Contains(o.works, "create") {
		return systems, nil
	}
	swarm, err := build(ctx, "swarmkit", ".", filepath.Join(dir, "swarmkit"))
	return append(systems,
		func() system { return &swarmkit{program: swarm} },
		func() system { return &holdfast{program: managerd, controllers: true} },
	), err
}

// worksOf returns those of the chosen works that a system can do. Each list is for a cluster of its own.
func worksOf(system string, chosen []string) [][]string {
	only := func(works ...string) []string {
		return slices.DeleteFunc(works, func(w string) bool { return !slices.Contains(chosen, w) })
	}
	switch system {
	case "swarmkit", withControllers:
		return [][]string{only("create")}
	case "bare":
		return [][]string{only("create", "transaction", "get", "list")}
	}
	return [][]string{slices.DeleteFunc(slices.Clone(chosen), func(w string) bool { return w == "memory" }), only("memory")}
}

func parse() (options, error) {
	var o options
	var works, clients string
	flag.IntVar(&o.rounds, "rounds", 3, "how often each system is measured")
	flag.DurationVar(&o.time, "time", 3*time.Second, "how long each work runs in a round")
	flag.StringVar(&works, "works", "create,put,together,transaction,get,list,watch,restart,typed,memory",
		"what to measure; there are also full, and strain, which must stand alone")
	flag.StringVar(&clients, "clients", "1,64,256", "numbers of clients for create")
	flag.IntVar(&o.objects, "objects", 20_000, "number of objects for list, get and restart, at least 10,000")
	flag.StringVar(&o.gogc, "gogc", "100", "GOGC of both systems; empty: their own")
	flag.StringVar(&o.out, "out", "", "`DIRECTORY` for the figures and plots")
	flag.StringVar(&o.release, "release", "", "compare with this `COMMIT` of Holdfast instead of other systems")
	flag.Parse()
	o.works = strings.Split(works, ",")
	for _, text := range strings.Split(clients, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return o, fmt.Errorf("-clients: %q is no number of clients", text)
		}
		o.clients = append(o.clients, n)
	}
	if slices.Contains(o.works, "strain") && len(o.works) > 1 {
		return o, errors.New("-works: strain kills members, so it cannot be combined with other works")
	}
	if o.objects < listed {
		return o, fmt.Errorf("-objects must be at least %d", listed)
	}
	return o, nil
}
