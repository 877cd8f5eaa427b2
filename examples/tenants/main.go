// Command tenants is a complete control plane in one process. A tenant owns databases, and a database owns backups. The program runs three
// managers, creates a tenant, and stops the leading manager. Then it deletes the tenant, and shows that the cleanups run children first.
//
// The controllers are in controllers.go, and metrics.go exports their numbers to Prometheus.
//
// With the addresses of managers as arguments, the program uses that cluster instead:
//
//	ctl cluster client-cert --write-kind tenant --write-kind database --write-kind backup --write-kind leader/tenants tenants
//	tenants -cert tenants.pem 10.0.0.1:2377
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/manager"
)

func main() {
	certificate := flag.String("cert", "", "the `file` with the client certificate for the managers in the arguments")
	flag.Parse()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	d := demo{out: log.New(os.Stdout, "", 0), metrics: prometheus.NewRegistry()}

	if flag.NArg() == 0 && *certificate == "" {
		d.runInOwnCluster(ctx)
		return
	}
	c := must(client.New(client.Options{Endpoints: flag.Args(), CertificateFile: *certificate}))
	d.run(ctx, c, func() {})
	check(c.Close())
}

// demo plays the operator and the user of the control plane.
type demo struct {
	out     *log.Logger
	metrics *prometheus.Registry
}

// runInOwnCluster starts three managers, and stops the leading one while the controllers run.
func (d demo) runInOwnCluster(ctx context.Context) {
	dir := must(os.MkdirTemp("", "tenants"))
	defer func() { check(os.RemoveAll(dir)) }()

	// Init founds the cluster, once. With NoNewCluster, a manager that has lost its directory does not found a second one.
	token := must(manager.Init(filepath.Join(dir, "a"), "127.0.0.1:0", "a")).Tokens.Manager
	quiet := slog.New(slog.DiscardHandler)
	managers := map[string]*manager.Running{}
	var endpoints []string
	for _, name := range []string{"a", "b", "c"} {
		cfg := manager.Config{StateDir: filepath.Join(dir, name), Hostname: name, NoNewCluster: true, Logger: quiet}
		if name != "a" {
			cfg.Join, cfg.Token = managers["a"].Remote, token
		}
		managers[name] = must(manager.Start(ctx, cfg))
		endpoints = append(endpoints, "unix://"+managers[name].Control)
	}

	c := must(client.New(client.Options{Endpoints: endpoints}))
	d.run(ctx, c, func() {
		for _, m := range must(c.Cluster().Members(ctx, &holdfast.MembersRequest{})).Members {
			if m.Leader {
				d.out.Println("stopping the leading manager")
				check(managers[m.Hostname].Stop())
			}
		}
	})

	check(c.Close())
	for _, m := range managers {
		check(m.Stop())
	}
}

// run starts the controllers, and takes a tenant through its life. It calls between once the tenant is ready.
func (d demo) run(ctx context.Context, c *client.Client, between func()) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()

	p := must(openPlane(ctx, c, newCloud(d.out)))
	tenants, databases, backups := p.tenantController(), p.databaseController(), p.backupController()
	registerStats(d.metrics, "tenant", tenants)
	registerStats(d.metrics, "database", databases)
	registerStats(d.metrics, "backup", backups)

	// Any number of processes can do this. One of them leads, and the cluster refuses the writes of all others.
	stopped := make(chan error)
	go func() {
		stopped <- typed.Lead(ctx, c, "tenants", 15*time.Second, func(ctx context.Context) error {
			return typed.Run(ctx, tenants, databases, backups)
		})
	}()

	isReady := func(t typed.Item[Tenant]) bool { return t.Value.Ready == t.Generation }
	check(p.tenants.Create(ctx, typed.Item[Tenant]{Name: "acme", Value: Tenant{Databases: []string{"shop"}}}))
	d.out.Println("acme is ready with", must(p.tenants.Wait(ctx, "acme", isReady)).Value.Databases)

	between()

	d.out.Println("deleting acme")
	check(p.tenants.Delete(ctx, "acme"))
	check(p.tenants.WaitGone(ctx, "acme"))
	d.out.Println("acme is gone")

	stop()
	if err := <-stopped; !errors.Is(err, context.Canceled) {
		log.Print(err)
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
