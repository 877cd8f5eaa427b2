package workers_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"golang.org/x/sync/errgroup"

	"holdfast/client/typed"
)

// together makes so many calls, of which some run at the same time.
func together(calls, atOnce int, call func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(atOnce)
	for i := range calls {
		group.Go(func() error { return call(i) })
	}
	return group.Wait()
}

func (u user) open(kind string) *typed.Table[int] {
	table, err := typed.Open[int](u.t.Context(), u.client, kind)
	u.check(err)
	return table
}

// list lists some items through the Go client.
func (u user) list(table *typed.Table[int], want int, bounds ...typed.Bound) error {
	items, _, err := table.Snapshot(u.t.Context(), "", bounds...)
	if err == nil && len(items) != want {
		return fmt.Errorf("got %d items, want %d", len(items), want)
	}
	return err
}

// BenchmarkScopedLists lists ten items of a kind with 3,000 and with 30,000, and all of 100 and of 1,000 services. The plain counterpart is
// an admin who gets the same number of objects.
func BenchmarkScopedLists(b *testing.B) {
	var admins [2]user
	for i, n := range []int{3000, 30_000} {
		admin := newPriced(b).user()
		jobs := admin.open("job")
		admin.check(together(n+10, 256, func(i int) error {
			name := fmt.Sprintf("t%d-%d", i%2, i)
			if i >= n {
				name = fmt.Sprint("t9-", i)
			}
			return jobs.Create(b.Context(), typed.Item[int]{Name: name})
		}))
		admin.check(together(n/30, 64, func(i int) error { return admin.createService(fmt.Sprint("app", i), 0) }))
		admins[i] = admin
	}

	// Each list is for the names with a prefix, in a cluster with so many services.
	type list func(u user, prefix string, services int) func() error
	byGo := func(u user, prefix string, _ int) func() error {
		jobs := u.open("job")
		bounds := []typed.Bound{typed.Limit(10)}
		if prefix != "" {
			bounds = append(bounds, typed.Prefix(prefix))
		}
		return func() error { return u.list(jobs, 10, bounds...) }
	}
	byHTTP := func(u user, prefix string, _ int) func() error {
		return func() error { return u.ask(http.MethodGet, "job?limit=10&prefix="+prefix, "", 10) }
	}
	byCtl := func(u user, prefix string, _ int) func() error {
		return func() error { return u.ctl("t9-", 10, "resource", "ls", "job/"+prefix) }
	}
	allKinds := func(u user, prefix string, _ int) func() error {
		if prefix != "" {
			return byCtl(u, prefix, 0)
		}
		return func() error { return u.ctl("t9-", 10, "resource", "ls") }
	}
	servicesByGo := func(u user, _ string, n int) func() error { return func() error { return u.listServices(n) } }
	servicesByCtl := func(u user, _ string, n int) func() error {
		return func() error { return u.ctl("app:1", n, "service", "ls") }
	}

	one, two := []string{"--read-kind", "job/t9-"}, []string{"--read-kind", "job/t0-", "--read-kind", "job/t9-"}
	for _, c := range []struct {
		name, prefix string
		flags        []string
		by           map[string]list
	}{
		{"own prefix", "t9-", one, map[string]list{"go": byGo, "http": byHTTP, "ctl": byCtl}},
		{"wider prefix", "t", one, map[string]list{"go": byGo, "http": byHTTP, "ctl": byCtl}},
		{"two prefixes", "", two, map[string]list{"go": byGo, "http": byHTTP}},
		{"all kinds", "", one, map[string]list{"ctl": allKinds}},
		{"stack", "", []string{"--stack", "shop"}, map[string]list{"go": servicesByGo, "ctl": servicesByCtl}},
	} {
		small, large := admins[0].user(c.flags...), admins[1].user(c.flags...)
		for name, by := range c.by {
			cost := func(u user, prefix string, services int) float64 {
				call := by(u, prefix, services)
				u.check(call()) // it connects
				return u.cost(10, call)
			}
			costs := [...]float64{cost(small, c.prefix, 100), cost(large, c.prefix, 1000), cost(admins[1], "t9-", 1000)}
			b.Run(c.name+"/"+name, func(b *testing.B) { report(b, costs[0], costs[1], costs[2]) })
		}
	}
}

// BenchmarkUniqueLabels creates items in kinds that have 3,000 and 30,000, with one writer, or with 100 and 1,000. The plain counterpart is
// a kind without unique labels.
func BenchmarkUniqueLabels(b *testing.B) {
	var next atomic.Int64
	name := func() string { return fmt.Sprint("b", next.Add(1)*7919%1_000_003) }
	costs := map[string][]float64{}
	for _, c := range []struct {
		items    int
		isUnique bool
	}{{3000, true}, {30_000, true}, {30_000, false}} {
		u := newPriced(b).user()
		bookings := u.open("booking")
		if c.isUnique {
			u.check(bookings.UniqueLabel(b.Context(), "seat"))
		}

		byGo := func(int) error {
			n := name()
			return bookings.Create(b.Context(), typed.Item[int]{Name: n, Labels: map[string]string{"seat": n}})
		}
		byHTTP := func() error {
			n := name()
			return u.ask(http.MethodPut, "booking/"+n, fmt.Sprintf(`{"value":0,"labels":{"seat":%q}}`, n), 1)
		}
		file := filepath.Join(b.TempDir(), "item.json")
		byCtl := func() error {
			n := name()
			u.check(os.WriteFile(file, fmt.Appendf(nil, `{"kind":"booking","name":%q,"value":0,"labels":{"seat":%[1]q}}`, n), 0o600))
			return u.ctl("booking/"+n, 1, "resource", "apply", "-f", file)
		}

		u.check(together(c.items, 256, byGo))
		costs["go"] = append(costs["go"], u.cost(200, func() error { return byGo(0) }))
		costs["http"] = append(costs["http"], u.cost(200, byHTTP))
		costs["ctl"] = append(costs["ctl"], u.cost(10, byCtl))
		const writes = 10_000
		costs["go together"] = append(costs["go together"], u.cost(1, func() error { return together(writes, c.items/30, byGo) })/writes)
	}

	for name, c := range costs {
		b.Run(name, func(b *testing.B) { report(b, c[0], c[1], c[2]) })
	}
}
