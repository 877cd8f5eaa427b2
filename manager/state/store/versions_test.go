package store_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// past is a store whose clock the test moves, and which has a cluster object with the limits.
type past struct {
	*storetest.Script
	t   *testing.T
	now time.Time
}

func newPast(t *testing.T, limits api.HistoryConfig) *past {
	p := &past{t: t, now: time.Unix(1_700_000_000, 0)}
	p.Script = storetest.NewLeader(t, "m", store.Options{ClusterID: "c", Clock: func() time.Time { return p.now }}).Auto(true)
	p.update("", func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Spec: api.ClusterSpec{Annotations: api.Annotations{Name: "c"}, History: limits}})
		return err
	})
	return p
}

// update runs a transaction of a caller, a second after the one before.
func (p *past) update(caller string, fn func(tx *store.Tx) error) {
	p.t.Helper()
	p.now = p.now.Add(time.Second)
	if _, err := p.Store.Update(state.WithRequest(p.t.Context(), state.Request{Caller: caller, Message: "by " + caller}), fn); err != nil {
		p.t.Fatal(err)
	}
}

// put creates a service, or changes its image and its status.
func (p *past) put(caller, id, image string) {
	p.t.Helper()
	p.update(caller, func(tx *store.Tx) error {
		old := store.Services.Get(tx, id)
		s := &api.Service{ID: id, Spec: api.ServiceSpec{Annotations: api.Annotations{Name: "name-" + id}}}
		if old != nil {
			s = old.Copy()
		}
		s.Spec.Task.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: image}}
		s.UpdateStatus = &api.UpdateStatus{Message: fmt.Sprint(tx.Revision())}
		s.PreviousSpec = s.Spec.Copy()
		if old == nil {
			_, err := store.Services.Create(tx, s)
			return err
		}
		_, err := store.Services.Update(tx, s)
		return err
	})
}

func (p *past) remove(caller, id string) {
	p.t.Helper()
	p.update(caller, func(tx *store.Tx) error { _, err := store.Services.Delete(tx, id); return err })
}

// versions returns the versions of a service as text: NUMBER:IMAGE by ACTOR, and who removed it.
func versions(s *store.MemoryStore, id string) string {
	var all []string
	for v := range s.Log().Versions(store.Services.AnyTable, id) {
		o := v.Object.(*api.Service)
		text := fmt.Sprintf("%d:%s by %s", v.Number(), o.Spec.Task.GetContainer().Image, o.Meta.SpecActor)
		if v.Removal != nil {
			text += " removed by " + v.Removal.Actor
		}
		if o.UpdateStatus != nil || o.PreviousSpec != nil || o.Meta.SpecMessage != "by "+o.Meta.SpecActor {
			text += fmt.Sprintf(" %v", o)
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

// want checks the versions of a service on the leader, on a member that got the log, and on one that got a snapshot.
func (p *past) want(when, id, want string) {
	p.t.Helper()
	f := follower(p.t, p.Script, store.Options{ClusterID: "c"})
	same(p.t, "a follower", p.Store, f.Store)
	restored := storetest.NewScript(p.t, "r", store.Options{ClusterID: "c"})
	restored.Restore(storetest.Save(p.t, p.Store.Image()))
	for name, s := range map[string]*store.MemoryStore{"the leader": p.Store, "a follower": f.Store, "restored": restored.Store} {
		if got := versions(s, id); got != want {
			p.t.Errorf("%s, %s: %s\nwant %s", when, name, got, want)
		}
	}
}

func TestVersions(t *testing.T) {
	p := newPast(t, api.HistoryConfig{Versions: 3})
	p.put("anna", "a", "v1")
	p.want("created", "a", "1:v1 by anna")
	p.put("ben", "a", "v2")
	for range 50 {
		p.put("a controller", "a", "v2") // only the status changes
	}
	p.want("after many changes of the status", "a", "1:v1 by anna, 2:v2 by ben")
	p.remove("cleo", "a")
	p.want("removed", "a", "1:v1 by anna, 2:v2 by ben removed by cleo")
	p.put("dan", "a", "v3")
	p.want("there again", "a", "1:v1 by anna, 2:v2 by ben removed by cleo, 3:v3 by dan")
	p.put("eve", "a", "v4")
	p.put("eve", "a", "v5")
	p.want("over the limit", "a", "2:v2 by ben removed by cleo, 3:v3 by dan, 4:v4 by eve, 5:v5 by eve")
	if floor, err := p.Store.Compact(t.Context(), 0); err != nil || floor == 0 {
		t.Fatal(floor, err)
	}
	p.want("without a change log", "a", "2:v2 by ben removed by cleo, 3:v3 by dan, 4:v4 by eve, 5:v5 by eve")
	for _, name := range []string{"name-a", "NAME-A"} {
		if ids := slices.Collect(p.Store.Log().OnceNamed(store.Services.AnyTable, name)); !slices.Equal(ids, []string{"a"}) {
			t.Errorf("%s was the name of %v", name, ids)
		}
	}
	p.update("eve", func(tx *store.Tx) error {
		store.Services.Purge(tx, "a")
		_, err := store.Services.Delete(tx, "a")
		return err
	})
	p.want("purged", "a", "")
}

// Versions of removed objects are kept for a time. If the object comes back, its versions stay.
func TestVersionsOfRemoved(t *testing.T) {
	const day = 24 * time.Hour
	p := newPast(t, api.HistoryConfig{Removed: types.DurationProto(10 * day)})
	for _, id := range []string{"gone", "back", "twice"} {
		p.put("anna", id, "v1")
		p.put("anna", id, "v2")
		p.remove("ben", id)
	}
	p.now = p.now.Add(5 * day)
	p.put("cleo", "back", "v3")
	p.put("cleo", "twice", "v3")
	p.remove("dan", "twice")
	p.now = p.now.Add(5*day - time.Hour)
	p.put("eve", "other", "v1")
	all := "1:v1 by anna, 2:v2 by anna removed by ben"
	p.want("in time", "gone", all)
	p.now = p.now.Add(2 * time.Hour)
	p.put("eve", "other", "v2")
	p.want("too late", "gone", "")
	p.want("it came back", "back", all+", 3:v3 by cleo")
	p.want("it was removed again", "twice", all+", 3:v3 by cleo removed by dan")
	p.now = p.now.Add(5 * day)
	p.put("eve", "other", "v3")
	p.want("too late after the second time", "twice", "")
	p.want("it is there", "back", all+", 3:v3 by cleo")
}

// A compaction forgets the versions whose time is over, and no others, however long ago the last transaction and the last compaction were.
func TestCompactionForgetsRemovedVersions(t *testing.T) {
	p := newPast(t, api.HistoryConfig{})
	for _, id := range []string{"first", "second"} {
		p.put("anna", id, "v1")
		p.remove("ben", id)
		p.now = p.now.Add(time.Minute)
	}
	p.update("cleo", func(tx *store.Tx) error {
		c := store.Clusters.Get(tx, "c").Copy()
		c.Spec.History.Removed = types.DurationProto(time.Hour)
		_, err := store.Clusters.Update(tx, c)
		return err
	})
	lowered, kept := p.now, "1:v1 by anna removed by ben"
	for _, step := range []struct {
		after         time.Duration
		first, second string
	}{{0, kept, kept}, {57 * time.Minute, kept, kept}, {58*time.Minute + time.Second/2, "", kept}, {24 * time.Hour, "", ""}} {
		p.now = lowered.Add(step.after)
		if _, err := p.Store.Compact(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		p.want(step.after.String(), "first", step.first)
		p.want(step.after.String(), "second", step.second)
	}
}

// The oldest versions go first if there are too many bytes.
func TestVersionBytes(t *testing.T) {
	p := newPast(t, api.HistoryConfig{VersionBytes: 10_000})
	for i := range 5 {
		for _, id := range []string{"a", "b"} {
			p.put("anna", id, strings.Repeat(fmt.Sprint(i), 2000))
		}
	}
	for _, id := range []string{"a", "b"} {
		var left []uint64
		for v := range p.Store.Log().Versions(store.Services.AnyTable, id) {
			left = append(left, v.Number())
		}
		if want := []uint64{3, 4, 5}; !slices.Equal(left, want) {
			t.Errorf("%s has %d, want %d", id, left, want)
		}
	}
}

// The number of a version is unique, even if an object comes back before its removal is committed.
func TestVersionNumbersWhileWaiting(t *testing.T) {
	p := newPast(t, api.HistoryConfig{})
	p.put("anna", "a", "v1")
	p.put("anna", "a", "v2")
	p.Auto(false)
	var queued [2]store.Queued
	for i, fn := range []func(tx *store.Tx) error{
		func(tx *store.Tx) error { _, err := store.Services.Delete(tx, "a"); return err },
		func(tx *store.Tx) error { _, err := store.Services.Create(tx, &api.Service{ID: "a"}); return err },
	} {
		if _, err := p.Store.Update(store.WithQueued(t.Context(), &queued[i]), fn); err != nil {
			t.Fatal(err)
		}
	}
	p.Auto(true)
	p.put("ben", "a", "v4")
	if s := store.Services.Get(p.Store.Root(), "a"); s.Meta.Generation != 4 {
		t.Errorf("generation %d", s.Meta.Generation)
	}
}

// What is found in encoded objects without decoding them is what the objects say.
func TestPartsOfEncodedObjects(t *testing.T) {
	for _, k := range store.Tables() {
		d := k.Describe()
		o := d.New()
		o.SetID("id")
		o.SetMeta(api.Meta{Generation: 70_000, SpecActor: "anna"})
		o.Annotated().Name = "a name"
		data, err := o.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		if d.Passing {
			continue
		}
		if name, generation := store.Parts(k, data); name != d.Name(o) || generation != 70_000 {
			t.Errorf("%s: %q, generation %d", k.Noun(), name, generation)
		}
	}
}

// All versions of 1,000 services that were each changed 100 times fit into the default limits, also on a member that got a snapshot.
func TestManyVersions(t *testing.T) {
	const services, changes, together = 1000, 100, 500
	p := newPast(t, api.HistoryConfig{})
	for change := range changes + 1 {
		for from := 0; from < services; from += together {
			p.update("anna", func(tx *store.Tx) error {
				for i := from; i < from+together; i++ {
					id := fmt.Sprintf("%025d", i)
					s := &api.Service{ID: id, Spec: api.ServiceSpec{Annotations: api.Annotations{Name: "service-" + id}}}
					if change > 0 {
						s = store.Services.Get(tx, id).Copy()
					}
					s.Spec.Task.Runtime = &api.TaskSpec_Container{Container: &api.ContainerSpec{
						Image: fmt.Sprint("registry.example.com/team/application:", change),
						Env:   []string{"LOG_LEVEL=info", "DATABASE=postgres://db.example.com/application", fmt.Sprint("REVISION=", change)},
					}}
					write := store.Services.Update
					if change == 0 {
						write = store.Services.Create
					}
					if _, err := write(tx, s); err != nil {
						return err
					}
				}
				return nil
			})
		}
	}
	joined := storetest.NewScript(t, "r", store.Options{ClusterID: "c"})
	joined.Restore(storetest.Save(t, p.Store.Image()))
	for _, s := range []*store.MemoryStore{p.Store, joined.Store} {
		for _, id := range []string{fmt.Sprintf("%025d", 0), fmt.Sprintf("%025d", services-1)} {
			next := uint64(1)
			for v := range s.Log().Versions(store.Services.AnyTable, id) {
				if v.Number() != next {
					t.Fatalf("service %s has version %d, want %d", id, v.Number(), next)
				}
				next++
			}
			if next != changes+2 {
				t.Errorf("service %s has %d versions", id, next-1)
			}
		}
		if st := s.Status(); st.VersionBytes > 64<<20 || st.Versions != services*changes {
			t.Errorf("%d versions with %d bytes", st.Versions, st.VersionBytes)
		} else {
			t.Logf("%d versions with %d MiB", st.Versions, st.VersionBytes>>20)
		}
	}
}
