package typed_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client/typed"
	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/test/testcluster"
)

const onlyBlue = `{"properties": {"color": {"const": "blue"}}}`

func TestSchema(t *testing.T) {
	f := newFixture(t)
	worker := f.scoped(f.remote, "worker", "widget") // this waits for the newest format
	check(t, f.Create(f.ctx, item{Name: "old", Value: widget{Color: "red"}, TTL: time.Hour}))
	_, err := typed.OpenWithSchema[widget](f.ctx, f.c, "widget", onlyBlue)
	wantError(t, err, errkind.Refused, "do not match: old;")
	_, err = f.c.SetSchema(f.ctx, "widget", &api.Schema{JSON: onlyBlue, Forced: true})
	check(t, err)

	table, err := typed.OpenWithSchema[widget](f.ctx, worker.c, "widget", strings.ReplaceAll(onlyBlue, " ", ""))
	check(t, err)
	_, err = typed.OpenWithSchema[widget](f.ctx, worker.c, "widget", "true")
	wantError(t, err, errkind.NotAllowed, "widget")
	_, err = worker.c.SetSchema(f.ctx, "widget", nil)
	wantError(t, err, errkind.NotAllowed, "widget")

	const rule = "#/properties/color/const"
	red := item{Name: "new", Value: widget{Color: "red"}}
	wantError(t, table.Create(f.ctx, red), errkind.Invalid, rule)
	wantError(t, typed.Atomically(f.ctx, worker.c, func(ctx context.Context) error { return table.Put(ctx, red) }), errkind.Invalid, rule)
	r := &api.Resource{Kind: "widget", Annotations: api.Annotations{Name: "new"}, Payload: jsonvalue.Wrap([]byte(`{"color": 1}`))}
	_, err = f.c.Control().CreateResource(f.ctx, &api.CreateResourceRequest{Kind: r.Kind, Annotations: &r.Annotations, Payload: r.Payload})
	wantError(t, err, errkind.Invalid, rule)
	o := &holdfast.Object{}
	o.SetValue(r)
	_, err = f.c.Objects().Txn(f.ctx, &holdfast.TxnRequest{Operations: []*holdfast.Operation{
		{Op: &holdfast.Operation_Create{Create: o}}, {Op: &holdfast.Operation_DryRun{DryRun: &holdfast.DryRun{}}},
	}})
	wantError(t, err, errkind.Invalid, rule)

	check(t, table.Renew(f.ctx, "old"))
	check(t, table.Update(f.ctx, "old", func(w *item) error { w.Labels = map[string]string{"a": "b"}; return nil }))
	check(t, table.Update(f.ctx, "old", func(w *item) error { w.Value.Color = "blue"; return nil }))
}

func TestSchemaOfSharedKind(t *testing.T) {
	f := newFixture(t)
	_, err := typed.OpenWithSchema[widget](f.ctx, f.scoped(f.remote, "part", "widget", "shared/mine").c, "shared", "false")
	wantError(t, err, errkind.NotAllowed, "whole kind")
	_, err = typed.OpenWithSchema[widget](f.ctx, f.scoped(f.remote, "whole", "widget", "shared").c, "shared", "true")
	check(t, err)

	var replicas errgroup.Group // which start together, with a new schema
	for range 8 {
		replicas.Go(func() error {
			_, err := typed.OpenWithSchema[widget](f.ctx, f.c, "shared", onlyBlue)
			return err
		})
	}
	check(t, replicas.Wait())
}

// Concurrent writes travel together in one call, and each still has its own outcome.
func TestSchemaChecksEachWriteOfABatch(t *testing.T) {
	f := newFixture(t)
	testcluster.Wait(t, "the newest format", func(ctx context.Context) error {
		_, err := typed.OpenWithSchema[widget](ctx, f.c, "widget", onlyBlue)
		return err
	})
	const n = 60
	done := make(chan struct{})
	for i := range n {
		go func() {
			defer func() { done <- struct{}{} }()
			color := []string{"blue", "red"}[i%2]
			err := f.Create(f.ctx, item{Name: color + strings.Repeat("x", i), Value: widget{Color: color}})
			if color == "blue" && err != nil || color == "red" && !errkind.Is(err, errkind.Invalid) {
				t.Errorf("%s: %v", color, err)
			}
		}()
	}
	for range n {
		<-done
	}
}

// awaitNewestFormat waits until the new cluster has raised its format.
func (f *fixture) awaitNewestFormat() {
	f.t.Helper()
	f.scopedBundle("anybody")
}

func TestOlderProgramKeepsNewerSchema(t *testing.T) {
	f := newFixture(t)
	worker := f.scoped(f.remote, "worker", "widget")
	const newer, older = `{"x-holdfast-version": 2}`, `{"x-holdfast-version": 1, "properties": {"color": {"const": "blue"}}}`
	stored, err := f.c.SetSchema(f.ctx, "widget", &api.Schema{JSON: newer})
	check(t, err)

	for _, program := range []*fixture{f, worker} {
		_, err = typed.OpenWithSchema[widget](f.ctx, program.c, "widget", older)
		check(t, err)
		_, err = typed.OpenWithSchema[widget](f.ctx, program.c, "widget", `{"x-holdfast-version": 2, "type": "object"}`)
		wantError(t, err, errkind.Refused, "extension widget: schema: the new schema differs")
	}
	_, err = f.c.SetSchema(f.ctx, "widget", &api.Schema{JSON: older})
	wantError(t, err, errkind.Refused, "has version 1")

	now, err := f.c.SetSchema(f.ctx, "widget", &api.Schema{JSON: newer})
	check(t, err)
	want(t, now.Meta.Version.Index, stored.Meta.Version.Index)
}
