package main

import (
	"context"

	"holdfast/client"
	"holdfast/client/typed"
)

// Tenant is a customer. Users list its databases, and the controller creates them.
type Tenant struct {
	Databases []string `json:"databases"`
	// Ready is the last generation for which all databases were ready. A bool could not tell which list it is about.
	Ready uint64 `json:"-" holdfast:"status"`
}

// Database belongs to a tenant. It is ready once it has a backup.
type Database struct {
	Ready bool `json:"-" holdfast:"status"`
}

// Backup belongs to a database.
type Backup struct {
	Done bool `json:"-" holdfast:"status"`
}

// table is a table with its cache. The controllers read from the cache, and write to the table.
type table[T any] struct {
	*typed.Table[T]
	cache *typed.Cache[T]
}

// openTable returns a table whose cache runs until ctx ends.
func openTable[T any](ctx context.Context, c *client.Client, kind string) (t table[T], err error) {
	t.Table, err = typed.Open[T](ctx, c, kind)
	if err != nil {
		return t, err
	}
	t.cache, err = t.Cache(ctx)
	return t, err
}

// plane is the control plane.
type plane struct {
	tenants   table[Tenant]
	databases table[Database]
	backups   table[Backup]
	cloud     *cloud
}

func openPlane(ctx context.Context, c *client.Client, provider *cloud) (p *plane, err error) {
	p = &plane{cloud: provider}
	p.tenants, err = openTable[Tenant](ctx, c, "tenant")
	if err != nil {
		return nil, err
	}
	p.databases, err = openTable[Database](ctx, c, "database")
	if err != nil {
		return nil, err
	}
	p.backups, err = openTable[Backup](ctx, c, "backup")
	return p, err
}
