package typed_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/client"
	"holdfast/client/typed"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// The manager runs in the same process. For the share of the client, add -memprofile and -memprofilerate 1, and let pprof focus on
// BenchmarkCalls.func.
func BenchmarkCalls(b *testing.B) {
	ctx := b.Context()
	m, err := manager.Start(ctx, manager.Config{StateDir: testcluster.ShortDir(b), Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		b.Fatal(err)
	}
	defer m.Stop() //nolint:errcheck // the benchmark has ended

	// With several endpoints, each call also prepares for a failover.
	c, err := client.New(client.Options{Endpoints: slices.Repeat([]string{"unix://" + m.Control}, 3)})
	if err != nil {
		b.Fatal(err)
	}
	defer c.Close() //nolint:errcheck // the benchmark has ended
	table, err := typed.Open[widget](ctx, c, "widget")
	if err != nil {
		b.Fatal(err)
	}

	n, color := 0, strings.Repeat("x", 400)
	next := func(name string) item { n++; return item{Name: name, Value: widget{Color: color, Count: n}} }
	if err := errors.Join(table.Create(ctx, next("a")), table.Create(ctx, next("b"))); err != nil {
		b.Fatal(err)
	}
	transfer := func(ctx context.Context) error {
		return errors.Join(table.Update(ctx, "a", increment), table.Update(ctx, "b", increment))
	}

	for name, call := range map[string]func() error{
		"put":      func() error { return table.Put(ctx, next("a")) },
		"create":   func() error { return table.Create(ctx, next(strconv.Itoa(n))) },
		"transfer": func() error { return typed.Atomically(ctx, c, transfer) },
		"transfer-many": func() error {
			return typed.Atomically(ctx, c, func(ctx context.Context) error {
				_, err := table.GetMany(ctx, "a", "b")
				return errors.Join(err, transfer(ctx))
			})
		},
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := call(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
