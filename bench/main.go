// Command bench measures Holdfast beside etcd: the same work with the same number of clients, in turn, in one run. Each
// system has three members in processes of their own, with a real disk, mutual TLS and the same setting for the garbage
// collector. Holdfast runs without controllers, except where the table says otherwise.
//
//	go run . -rounds 3 -time 5s            # all works
//	go run . -works create -clients 1,256  # some
//
// It prints a table, and writes the figures as JSON and plots as SVG into a directory with -out. These machines are noisy:
// compare the ratios and the processor time.
package main

import (
	"context"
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
	managerd, err := build(ctx, "..", "./cmd/managerd", filepath.Join(dir, "managerd"))
	if err != nil {
		return err
	}
	swarm := ""
	if slices.Contains(o.works, "create") {
		if swarm, err = build(ctx, "swarmkit", ".", filepath.Join(dir, "swarmkit")); err != nil {
			return err
		}
	}
	var all results
	for round := range o.rounds {
		systems := []system{&holdfast{program: managerd}, &etcd{}, &bare{}}
		if swarm != "" {
			systems = append(systems, &swarmkit{program: swarm}, &holdfast{program: managerd, controllers: true})
		}
		if round%2 == 1 {
			slices.Reverse(systems)
		}
		for _, s := range systems {
			at := filepath.Join(dir, fmt.Sprintf("%s%d", s.name(), round))
			own := o
			switch s.name() {
			case "swarmkit", withControllers:
				own.works = []string{"create"}
			case "bare":
				own.works = slices.DeleteFunc(slices.Clone(o.works), func(w string) bool {
					return !slices.Contains([]string{"create", "transaction", "get", "list"}, w)
				})
			}
			if len(own.works) == 0 {
				continue
			}
			if err := all.measure(ctx, s, at, own); err != nil {
				return fmt.Errorf("%s: %w", s.name(), err)
			}
		}
	}
	return all.report(o)
}

func parse() (options, error) {
	var o options
	var works, clients string
	flag.IntVar(&o.rounds, "rounds", 3, "how often each system is measured")
	flag.DurationVar(&o.time, "time", 3*time.Second, "how long each work runs in a round")
	flag.StringVar(&works, "works", "create,put,together,transaction,get,list,watch,restart,typed", "what to measure; there is also full")
	flag.StringVar(&clients, "clients", "1,64,256", "numbers of clients for create")
	flag.IntVar(&o.objects, "objects", 20_000, "number of objects for list, get and restart, at least 10,000")
	flag.StringVar(&o.gogc, "gogc", "100", "GOGC of both systems; empty: their own")
	flag.StringVar(&o.out, "out", "", "`DIRECTORY` for the figures and plots")
	flag.Parse()
	o.works = strings.Split(works, ",")
	for _, text := range strings.Split(clients, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return o, fmt.Errorf("-clients: %q is no number of clients", text)
		}
		o.clients = append(o.clients, n)
	}
	if o.objects < listed {
		return o, fmt.Errorf("-objects must be at least %d", listed)
	}
	return o, nil
}
