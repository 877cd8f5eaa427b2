package main

import (
	"context"
	"slices"
	"strings"

	"holdfast/client/typed"
)

// tenantController gives each tenant an account, and the databases that it lists.
func (p *plane) tenantController() *typed.Controller {
	return p.tenants.cache.Controller(typed.Handler[Tenant]{
		Reconcile: p.reconcileTenant,
		Finalizer: "cloud",
		Cleanup:   func(ctx context.Context, t typed.Item[Tenant]) error { return p.cloud.Destroy(ctx, "account", t.Name) },
		Sources:   []typed.Source{p.databases.cache.Owners("tenant")},
	})
}

func (p *plane) reconcileTenant(ctx context.Context, t typed.Item[Tenant]) error {
	if err := p.cloud.Ensure(ctx, "account", t.Name); err != nil {
		return err
	}

	missing := map[string]bool{}
	for _, name := range t.Value.Databases {
		missing[strings.ToLower(t.Name+"/"+name)] = true
	}
	owned, err := p.databases.cache.OwnedBy("tenant/" + t.Name)
	if err != nil {
		return err
	}

	// Each change of a database causes another call, so this function never waits for one.
	isReady := true
	for _, d := range owned {
		isListed := missing[d.Name]
		delete(missing, d.Name)
		isReady = isReady && isListed && d.Value.Ready && d.DeletedAt.IsZero()
		if !isListed && d.DeletedAt.IsZero() {
			if err := p.databases.DeleteItem(ctx, d); err != nil {
				return err
			}
		}
	}
	for name := range missing {
		if err := p.databases.Create(ctx, typed.Item[Database]{Name: name, Owner: "tenant/" + t.Name}); err != nil {
			return err
		}
	}

	if !isReady || len(missing) > 0 {
		return nil
	}
	t.Value.Ready = t.Generation
	_, err = p.tenants.SetStatus(ctx, t)
	return err
}

// databaseController gives each database a server, and a first backup.
func (p *plane) databaseController() *typed.Controller {
	return p.databases.cache.Controller(typed.Handler[Database]{
		Reconcile: p.reconcileDatabase,
		Finalizer: "cloud",
		Cleanup:   func(ctx context.Context, d typed.Item[Database]) error { return p.cloud.Destroy(ctx, "server", d.Name) },
		Sources:   []typed.Source{p.backups.cache.Owners("database")},
		Workers:   4,
	})
}

func (p *plane) reconcileDatabase(ctx context.Context, d typed.Item[Database]) error {
	if err := p.cloud.Ensure(ctx, "server", d.Name); err != nil {
		return err
	}

	backups, err := p.backups.cache.OwnedBy("database/" + d.Name)
	if err != nil {
		return err
	}
	if len(backups) == 0 {
		return p.backups.Create(ctx, typed.Item[Backup]{Name: d.Name + "/first", Owner: "database/" + d.Name})
	}

	d.Value.Ready = slices.ContainsFunc(backups, func(b typed.Item[Backup]) bool { return b.Value.Done })
	_, err = p.databases.SetStatus(ctx, d)
	return err
}

// backupController takes a snapshot for each backup.
func (p *plane) backupController() *typed.Controller {
	return p.backups.cache.Controller(typed.Handler[Backup]{
		Reconcile: p.reconcileBackup,
		Finalizer: "cloud",
		Cleanup:   func(ctx context.Context, b typed.Item[Backup]) error { return p.cloud.Destroy(ctx, "snapshot", b.Name) },
	})
}

func (p *plane) reconcileBackup(ctx context.Context, b typed.Item[Backup]) error {
	if err := p.cloud.Ensure(ctx, "snapshot", b.Name); err != nil {
		return err
	}

	b.Value.Done = true
	_, err := p.backups.SetStatus(ctx, b)
	return err
}
