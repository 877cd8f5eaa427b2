package dockerapi_test

import (
	"context"
	"fmt"
	"io"
	"testing"

	"holdfast/api/holdfast"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// BenchmarkFirstTaskList lists 10,000 tasks that are mostly not in the cache: the cache is for one API version, and is soon full.
func BenchmarkFirstTaskList(b *testing.B) {
	const tasks = 10_000
	f := start(b, manager.Config{})
	f.want("POST /services/create", service("big", "app:1", fmt.Sprintf(`"Mode":{"Replicated":{"Replicas":%d}}`, tasks)), 201)
	testcluster.Wait(b, "all tasks", func(ctx context.Context) error {
		r, err := f.client.Objects().List(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_TASK, CountOnly: true})
		if err == nil && r.Remaining < tasks {
			err = fmt.Errorf("there are %d", r.Remaining)
		}
		return err
	})
	list := func(version int) {
		reply := must(f.open(fmt.Sprintf("GET /v1.%d/tasks", version), ""))
		defer reply.Body.Close()
		if n := must(io.Copy(io.Discard, reply.Body)); reply.StatusCode != 200 {
			b.Fatalf("status %d, with %d bytes", reply.StatusCode, n)
		}
	}
	for version := 41; version < 44; version++ {
		list(version)
	}
	b.ReportAllocs()
	for b.Loop() {
		list(44)
	}
}
