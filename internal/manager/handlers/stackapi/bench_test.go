package stackapi_test

import (
	"fmt"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state/store"
)

// createOtherStacks creates count services, which belong to 1,000 other stacks.
func createOtherStacks(b *testing.B, f *fixture, count int) {
	b.Helper()
	for made := 0; made < count; {
		f.update(func(tx *store.Tx) error {
			for n := 0; n < store.MaxOperations && made < count; n++ {
				s := serviceSpec(fmt.Sprintf("other%d_s%d", made%1000, made))
				s.Annotations.Labels = map[string]string{store.StackLabel: fmt.Sprint("other", made%1000)}
				if _, err := store.Services.Create(tx, &api.Service{Spec: s}); err != nil {
					return err
				}
				made++
			}
			return nil
		})
	}
}

// BenchmarkStacks runs in a store with 100,000 services of 1,000 other stacks. It measures a deployment of five
// objects with and without a change, two ways to find a stack's services, and the list of stacks.
func BenchmarkStacks(b *testing.B) {
	f := newFixture(b)
	createOtherStacks(b, f, 100_000)
	f.deploy(app("a"))
	b.Run("deploy-unchanged", func(b *testing.B) {
		for b.Loop() {
			f.deploy(app("a"))
		}
	})
	b.Run("deploy-changed", func(b *testing.B) {
		r := app("a")
		for n := uint64(2); b.Loop(); n++ {
			r.Services[0].Mode.(*api.ServiceSpec_Replicated).Replicated.Replicas = n % 100_000
			f.deploy(r)
		}
	})
	b.Run("find-by-index", func(b *testing.B) { find(b, f, store.ByStack("other7")) })
	b.Run("find-by-scan", func(b *testing.B) { find(b, f, store.All()) })
	b.Run("list", func(b *testing.B) {
		for b.Loop() {
			if resp := must(f.List(b.Context(), &holdfast.ListStacksRequest{})); len(resp.Stacks) != 1001 {
				b.Fatalf("%d stacks", len(resp.Stacks))
			}
		}
	})
}

func find(b *testing.B, f *fixture, by store.By) {
	b.Helper()
	tx := f.store.Root()
	for b.Loop() {
		found := 0
		for s := range must(store.Services.Find(tx, by)) {
			if s.Spec.Annotations.Labels[store.StackLabel] == "other7" {
				found++
			}
		}
		if found != 100 {
			b.Fatalf("found %d", found)
		}
	}
}

// BenchmarkReleases measures calls in a store where one stack has 1,000 releases, and 1,000 stacks have one each.
func BenchmarkReleases(b *testing.B) {
	f := newFixture(b)
	for n := range uint64(1000) {
		r := scaled("a", 1+n)
		r.MaxHistory = 1000
		f.deploy(r)
	}
	for n := range 1000 {
		f.deploy(&holdfast.DeployRequest{Name: fmt.Sprint("s", n), Services: []api.ServiceSpec{serviceSpec(fmt.Sprintf("s%d_web", n))}})
	}
	b.Run("history", func(b *testing.B) {
		for b.Loop() {
			if resp := must(f.History(b.Context(), &holdfast.StackHistoryRequest{Name: "a"})); len(resp.Releases) != 1000 {
				b.Fatalf("%d releases", len(resp.Releases))
			}
		}
	})
	b.Run("list", func(b *testing.B) {
		for b.Loop() {
			resp := must(f.List(b.Context(), &holdfast.ListStacksRequest{}))
			if len(resp.Stacks) != 1001 || resp.Stacks[7].Release.GetStatus() != "deployed" {
				b.Fatalf("%d stacks", len(resp.Stacks))
			}
		}
	})
	b.Run("deploy-changed", func(b *testing.B) { // with a history of 10
		for n := uint64(1); b.Loop(); n++ {
			f.deploy(scaled("b", n%100_000+1))
		}
	})
	b.Run("deploy-unchanged", func(b *testing.B) {
		r := scaled("c", 1)
		f.deploy(r)
		for b.Loop() {
			f.deploy(r)
		}
	})
}

// BenchmarkDryRun plans a deployment of 400 services on one network. ctl does that before each deployment, and it holds the write lock.
func BenchmarkDryRun(b *testing.B) {
	f := newFixture(b)
	r := &holdfast.DeployRequest{Name: "a", Networks: []api.NetworkSpec{{Annotations: api.Annotations{Name: "a_default"}}}}
	for i := range 400 {
		s := serviceSpec(fmt.Sprint("a_s", i))
		s.Task.Networks = []*api.NetworkAttachmentConfig{{Target: "a_default", Aliases: []string{fmt.Sprint("s", i)}}}
		r.Services = append(r.Services, s)
	}
	f.deploy(r)

	r.DryRun = true
	for b.Loop() {
		must(f.Deploy(b.Context(), r))
	}
}
