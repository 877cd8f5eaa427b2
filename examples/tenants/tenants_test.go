package main

import (
	"context"
	"errors"
	"log"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"holdfast/client/typed"
	"holdfast/holdfasttest"
)

func TestCleanupsRunChildrenFirst(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var out strings.Builder
	d := demo{out: log.New(&out, "", 0), metrics: prometheus.NewRegistry()}

	d.runInOwnCluster(ctx)

	const want = `cloud: created account acme
cloud: created server acme/shop
cloud: created snapshot acme/shop/first
acme is ready with [shop]
stopping the leading manager
deleting acme
cloud: destroyed snapshot acme/shop/first
cloud: destroyed server acme/shop
cloud: destroyed account acme
acme is gone
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}

	calls := 0
	for _, family := range must(d.metrics.Gather()) {
		for _, metric := range family.GetMetric() {
			if family.GetName() == "controller_calls_total" && metric.GetCounter().GetValue() > 0 {
				calls++
			}
		}
	}
	if calls != 3 {
		t.Errorf("the metrics count the calls of %d controllers, want 3", calls)
	}
}

func TestDatabasesFollowTheList(t *testing.T) {
	t.Parallel()
	c := holdfasttest.New(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	provider := newCloud(log.New(t.Output(), "", 0))
	p := must(openPlane(ctx, c, provider))
	stopped := make(chan error, 1)
	go func() { stopped <- typed.Run(ctx, p.tenantController(), p.databaseController(), p.backupController()) }()

	for _, list := range [][]string{{"shop", "blog"}, {"Shop", "wiki"}} {
		check(p.tenants.Put(ctx, typed.Item[Tenant]{Name: "acme", Value: Tenant{Databases: list}}))
		must(p.tenants.Wait(ctx, "acme", func(t typed.Item[Tenant]) bool { return t.Value.Ready == t.Generation }))
	}
	cancel()
	if err := <-stopped; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}

	got := slices.Sorted(maps.Keys(provider.exists))
	want := []string{"account acme", "server acme/shop", "server acme/wiki", "snapshot acme/shop/first", "snapshot acme/wiki/first"}
	if !slices.Equal(got, want) {
		t.Errorf("the cloud has %v, want %v", got, want)
	}
}
