package manager_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/wire/jsonvalue"
	"holdfast/manager"
	"holdfast/manager/state/store"
)

// BenchmarkDeleteTree deletes a session and some trees on three managers, while another client keeps writing. A tree of 100,000 items
// should take at most twice the time of the session, and at most 12 times that of 10,000 items. Run it with -benchtime 1x.
func BenchmarkDeleteTree(b *testing.B) {
	inSession := func(r, top *api.Resource, _ int) { r.SessionID = top.ID }
	flat := func(r, _ *api.Resource, _ int) { r.Owner = "item/top" }
	nested := func(r, _ *api.Resource, i int) { // every hundredth item owns the 99 after it
		r.Owner = "item/top"
		if i%100 != 0 {
			r.Owner = fmt.Sprint("item/", i-i%100)
		}
	}

	references := map[string]deletionCost{}
	for _, c := range []struct {
		name      string
		items     int
		attach    func(r, top *api.Resource, i int)
		reference string // the name by which later cases report their ratio to this one
	}{
		{"session", 100_000, inSession, "session"},
		{"tree", 10_000, flat, "small-tree"},
		{"tree", 100_000, flat, ""},
		{"nested", 100_000, nested, ""},
	} {
		b.Run(fmt.Sprintf("%s=%d", c.name, c.items), func(b *testing.B) {
			cost := measureDeletions(b, c.items, c.name == "session", c.attach)
			b.ReportMetric(cost.cpu.Seconds(), "cpu-s/op")
			b.ReportMetric(cost.longestWait.Seconds()*1000, "longest-wait-ms")
			if c.reference != "" {
				references[c.reference] = cost
				return
			}

			for name, other := range references {
				b.ReportMetric(float64(cost.wall)/float64(other.wall), "x-"+name)
				b.ReportMetric(float64(cost.cpu)/float64(other.cpu), "x-"+name+"-cpu")
			}
		})
	}
}

// deletionCost is the mean cost of a deletion, and the longest time that a write of another client has taken meanwhile.
type deletionCost struct{ wall, cpu, longestWait time.Duration }

func measureDeletions(b *testing.B, items int, topExpires bool, attach func(r, top *api.Resource, i int)) (cost deletionCost) {
	b.StopTimer()
	leader := startThree(b, manager.Config{})[0]
	deleter, other := newResourceWriter(b, leader, "item"), newResourceWriter(b, leader, "other")

	for round := range b.N {
		top := deleter.resource("top")
		if topExpires {
			top.TTL = types.DurationProto(time.Hour)
		}
		top = deleter.create(top)

		all := make([]*api.Resource, items)
		for i := range all {
			all[i] = deleter.resource(strconv.Itoa(i))
			attach(all[i], top, i)
		}
		var last *api.Resource
		for part := range slices.Chunk(all, store.MaxOperations) {
			last = deleter.create(part...)
		}

		ctx, stop := context.WithCancel(b.Context())
		var writing sync.WaitGroup
		writing.Go(func() { cost.longestWait = max(cost.longestWait, other.keepWriting(ctx, round)) })

		before := processorTime(b)
		b.StartTimer()
		err := deleter.deleteAll(top, last)
		b.StopTimer()
		cost.cpu += (processorTime(b) - before) / time.Duration(b.N)

		stop()
		writing.Wait()
		if err != nil {
			b.Fatal(err)
		}
	}
	cost.wall = b.Elapsed() / time.Duration(b.N)
	return cost
}

// resourceWriter is a client that writes one kind of resource.
type resourceWriter struct {
	b       *testing.B
	objects holdfast.ObjectsClient
	kind    string
}

func newResourceWriter(b *testing.B, leader running, kind string) resourceWriter {
	c, err := client.New(client.Options{Endpoints: []string{leader.ready.Remote}, Certificate: leader.certificate(b)})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := c.Close(); err != nil {
			b.Error(err)
		}
	})

	if _, err := c.Control().CreateExtension(b.Context(), &api.CreateExtensionRequest{Annotations: &api.Annotations{Name: kind}}); err != nil {
		b.Fatal(err)
	}
	return resourceWriter{b, c.Objects(), kind}
}

func (w resourceWriter) resource(name string) *api.Resource {
	return &api.Resource{Kind: w.kind, Annotations: api.Annotations{Name: name}, Payload: jsonvalue.Wrap([]byte(`{"size":1}`))}
}

func (w resourceWriter) tryCreate(all ...*api.Resource) (*holdfast.TxnResponse, error) {
	request := &holdfast.TxnRequest{KeysOnly: true}
	for _, r := range all {
		o := &holdfast.Object{}
		o.SetValue(r)
		request.Operations = append(request.Operations, &holdfast.Operation{Op: &holdfast.Operation_Create{Create: o}})
	}
	return w.objects.Txn(w.b.Context(), request)
}

// create creates resources in one transaction, and returns the last one.
func (w resourceWriter) create(all ...*api.Resource) *api.Resource {
	reply, err := w.tryCreate(all...)
	if err != nil {
		w.b.Fatal(err)
	}
	return reply.Objects[len(all)-1].GetResource()
}

// keepWriting writes up to 100 times a second until ctx ends, and returns the longest time that a write has taken.
func (w resourceWriter) keepWriting(ctx context.Context, round int) (longest time.Duration) {
	for i := 0; ctx.Err() == nil; i++ {
		began := time.Now()
		if _, err := w.tryCreate(w.resource(fmt.Sprint(round, "-", i))); err != nil {
			w.b.Error(err)
			break
		}
		longest = max(longest, time.Since(began))
		time.Sleep(10 * time.Millisecond)
	}
	return longest
}

// deleteAll deletes a resource, and waits until its kind is empty. last is the newest resource of that kind.
func (w resourceWriter) deleteAll(top, last *api.Resource) error {
	const resources = holdfast.Kind_KIND_RESOURCE
	removal := &holdfast.Operation{Op: &holdfast.Operation_Remove{Remove: &holdfast.Remove{Kind: resources, ID: top.ID}}}
	if _, err := w.objects.Txn(w.b.Context(), &holdfast.TxnRequest{Operations: []*holdfast.Operation{removal}}); err != nil {
		return err
	}

	// A count takes longer for more resources, so polling it from the start would distort the ratios.
	for ; ; time.Sleep(10 * time.Millisecond) {
		_, err := w.objects.Get(w.b.Context(), &holdfast.GetRequest{Kind: resources, ID: last.ID})
		if errkind.Is(err, errkind.NotFound) {
			break
		}
		if err != nil {
			return err
		}
	}

	count := &holdfast.ListRequest{Kind: resources, Selector: holdfast.Selector{Where: ".kind=" + w.kind}, CountOnly: true}
	for ; ; time.Sleep(10 * time.Millisecond) {
		reply, err := w.objects.List(w.b.Context(), count)
		if err != nil || reply.Remaining == 0 {
			return err
		}
	}
}
