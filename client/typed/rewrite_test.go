package typed_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/errkind"
)

// The schemas of the recipe that renames the field gigabytes to size.
const (
	diskSchema1 = `{"x-holdfast-version": 1, "required": ["gigabytes"]}`
	diskSchema2 = `{"x-holdfast-version": 2, "anyOf": [{"required": ["gigabytes"]}, {"required": ["size"]}]}`
	diskSchema3 = `{"x-holdfast-version": 3, "anyOf": [{"required": ["gigabytes"]}, {"required": ["size"]}]}`
	diskSchema4 = `{"x-holdfast-version": 4, "required": ["size"], "properties": {"gigabytes": false}}`
)

// The Go types of the recipe. Disk is that of version 3, as the guide shows it.
type (
	disk1 struct {
		Size int    `json:"gigabytes"`
		Pool string `json:"pool,omitempty"`
	}
	disk2 disk1
	Disk  struct {
		Size int    `json:"size"`
		Pool string `json:"pool,omitempty"`
	}
	disk4 Disk
)

func (d *Disk) UnmarshalJSON(data []byte) error {
	type plain Disk // it has the same fields, but not this method
	var either struct{ Gigabytes, Size *int }
	err := errors.Join(json.Unmarshal(data, (*plain)(d)), json.Unmarshal(data, &either))
	d.Size = *cmp.Or(either.Gigabytes, either.Size, &d.Size)
	return err
}

func (d *disk2) UnmarshalJSON(data []byte) error { return (*Disk)(d).UnmarshalJSON(data) }

func openDisks[T any](f *fixture, schema string) *typed.Table[T] {
	f.t.Helper()
	table, err := typed.OpenWithSchema[T](f.ctx, f.c, "disk", schema)
	check(f.t, err)
	return table
}

// grower returns a program that starts with a schema, and adds one to the size of a disk.
func grower[T any](f *fixture, schema string, size func(*T) *int) func(name string) error {
	table := openDisks[T](f, schema)
	return func(name string) error {
		return table.Update(f.ctx, name, func(d *typed.Item[T]) error { *size(&d.Value)++; return nil })
	}
}

// In each rollout, the older program restarts after the newer one, and both write at once. No increment may be lost.
func TestRenamingAField(t *testing.T) {
	f := newFixture(t)
	f.awaitNewestFormat()
	const disks, writesEach = 200, 20
	var sizes [disks]atomic.Int64
	first := openDisks[disk1](f, diskSchema1)
	check(t, typed.Atomically(f.ctx, f.c, func(ctx context.Context) error {
		for i := range disks {
			check(t, first.Create(ctx, typed.Item[disk1]{Name: fmt.Sprint("d", i)}))
		}
		return nil
	}))

	run := func(meanwhile func() error, programs ...func(string) error) {
		var all errgroup.Group
		for seed, grow := range programs {
			all.Go(func() error {
				random := rand.New(rand.NewPCG(uint64(seed), 0))
				for range writesEach {
					i := random.IntN(5) * 40 // few disks, so that the programs meet
					if err := grow(fmt.Sprint("d", i)); err != nil {
						return err
					}
					sizes[i].Add(1)
				}
				return nil
			})
		}
		all.Go(meanwhile)
		check(t, all.Wait())
	}
	nothing := func() error { return nil }
	start1 := func() func(string) error { return grower(f, diskSchema1, func(d *disk1) *int { return &d.Size }) }
	start2 := func() func(string) error { return grower(f, diskSchema2, func(d *disk2) *int { return &d.Size }) }
	start3 := func() func(string) error { return grower(f, diskSchema3, func(d *Disk) *int { return &d.Size }) }
	start4 := func() func(string) error { return grower(f, diskSchema4, func(d *disk4) *int { return &d.Size }) }

	run(nothing, start2(), start1())
	run(nothing, start3(), start2())

	_, err := typed.OpenWithSchema[disk4](f.ctx, f.c, "disk", diskSchema4)
	wantError(t, err, errkind.Refused, "do not match")
	_, err = openDisks[disk2](f, diskSchema2).Rewrite(f.ctx)
	wantError(t, err, errkind.Refused, "has version 3, but this program has version 2")

	third := openDisks[Disk](f, diskSchema3)
	run(func() error { _, err := third.Rewrite(f.ctx); return err }, start3(), start3())
	changed, err := third.Rewrite(f.ctx)
	check(t, err)
	want(t, changed, 0)

	run(nothing, start4(), start3())
	last := openDisks[disk4](f, diskSchema4)
	for i := range disks {
		d, err := last.Get(f.ctx, fmt.Sprint("d", i))
		check(t, err)
		want(t, int64(d.Value.Size), sizes[i].Load())
	}
}

// beforeFirstWrite returns a table of widgets whose client runs fn just before it sends its first write.
func (f *fixture) beforeFirstWrite(fn func()) *typed.Table[widget] {
	var hasRun atomic.Bool
	opts := client.Options{Endpoints: []string{"unix://" + f.socket}}
	opts.OnWrite = func(_, _, _ string) {
		if !hasRun.Swap(true) {
			fn()
		}
	}
	c, err := client.New(opts)
	check(f.t, err)
	f.t.Cleanup(func() { check(f.t, c.Close()) })

	table, err := typed.Open[widget](f.ctx, c, "widget")
	check(f.t, err)
	return table
}

func (f *fixture) storedJSON(name string) string {
	f.t.Helper()
	table, err := typed.Open[json.RawMessage](f.ctx, f.c, "widget")
	check(f.t, err)
	raw, err := table.Get(f.ctx, name)
	check(f.t, err)
	return string(raw.Value)
}

func TestRewriteLosesNoConcurrentWrite(t *testing.T) {
	f := newFixture(t)
	for _, name := range []string{"changed", "deleted", "plain"} {
		f.addJSON(name, `{"count":1,"old":true}`)
	}

	changed, err := f.beforeFirstWrite(func() {
		check(t, f.Update(f.ctx, "changed", func(w *item) error { w.Value.Count, w.Value.Status = 2, "fine"; return nil }))
		check(t, f.Delete(f.ctx, "deleted"))
	}).Rewrite(f.ctx)
	check(t, err)

	want(t, changed, 2)
	want(t, names(f.List(f.ctx, "")), "changed plain")
	want(t, f.storedJSON("changed"), `{"count":2}`)
	want(t, f.get("changed").Value.Status, "fine")
}

func TestRewriteStopsAtANewerSchema(t *testing.T) {
	f := newFixture(t)
	f.awaitNewestFormat()
	f.addJSON("door", `{"new":true}`)

	_, err := f.beforeFirstWrite(func() {
		_, err := f.c.SetSchema(f.ctx, "widget", &api.Schema{JSON: `{"x-holdfast-version": 1}`})
		check(t, err)
	}).Rewrite(f.ctx)

	wantError(t, err, errkind.Refused, "has version 1")
	want(t, f.storedJSON("door"), `{"new":true}`)
}

func TestRewriteContinuesAfterBadItems(t *testing.T) {
	f := newFixture(t)
	worker := f.scoped(f.remote, "worker", "widget")
	f.addJSON("a-undecodable", `{"count":"many"}`)
	f.addJSON("b-refused", `{"count":0}`) // its encoding omits the count
	for i := range 6 {                    // together they exceed a transaction
		f.addJSON(fmt.Sprint("c", i), `{"count":1,"old":true,"color":"`+strings.Repeat("x", 800_000)+`"}`)
	}
	_, err := f.c.SetSchema(f.ctx, "widget", &api.Schema{JSON: `{"required": ["count"]}`})
	check(t, err)

	changed, err := worker.Rewrite(f.ctx)
	wantError(t, err, errkind.Invalid, "2 of the items could not be rewritten; the first error is: widget a-undecodable")
	want(t, changed, 6)

	err = typed.Atomically(f.ctx, f.c, func(ctx context.Context) error { _, err := f.Rewrite(ctx); return err })
	wantError(t, err, errkind.Invalid, "cannot be part of a transaction")
}

func TestRecipeKeepsTheOtherFields(t *testing.T) {
	var d Disk
	check(t, json.Unmarshal([]byte(`{"gigabytes": 5, "size": 1, "pool": "fast"}`), &d))
	want(t, d, Disk{Size: 5, Pool: "fast"})
}
