package placement

import (
	"context"
	"fmt"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestVolumes(t *testing.T) {
	explore(t, func(t testing.TB, pick func(int) int) string { return runVolumes(t, pick) })
}

// volumeSpecs returns volumes with each kind of access.
func volumeSpecs() (all []api.VolumeSpec) {
	add := func(name, group string, scope api.VolumeAccessMode_Scope, sharing api.VolumeAccessMode_Sharing) {
		all = append(all, api.VolumeSpec{
			Annotations: api.Annotations{Name: name}, Group: group, Driver: &api.Driver{Name: "csi"},
			AccessMode: &api.VolumeAccessMode{
				Scope: scope, Sharing: sharing, AccessType: &api.VolumeAccessMode_Mount{Mount: &api.VolumeAccessMode_MountVolume{}},
			},
		})
	}
	add("data", "", api.VolumeAccessMode_SINGLE_NODE, api.VolumeAccessMode_NONE)
	add("journal", "", api.VolumeAccessMode_SINGLE_NODE, api.VolumeAccessMode_NONE)
	add("shared", "", api.VolumeAccessMode_SINGLE_NODE, api.VolumeAccessMode_ALL)
	add("disk1", "disks", api.VolumeAccessMode_SINGLE_NODE, api.VolumeAccessMode_NONE)
	add("disk2", "disks", api.VolumeAccessMode_SINGLE_NODE, api.VolumeAccessMode_NONE)
	add("pages", "", api.VolumeAccessMode_MULTI_NODE, api.VolumeAccessMode_ONE_WRITER)
	return all
}

// volumeServices returns services for which the volumes are just enough.
func volumeServices() (all []*api.ServiceSpec) {
	add := func(name string, replicas uint64, order api.UpdateConfig_UpdateOrder, sources ...string) {
		s := named(name)
		s.GetReplicated().Replicas = replicas
		s.Update = &api.UpdateConfig{Parallelism: 1, Order: order, FailureAction: api.UpdateConfig_CONTINUE}
		if name == "reader" {
			s.Annotations.Labels = map[string]string{servicelabel.ShareVolumes: "true"}
		}
		for _, source := range sources {
			c := s.Task.GetContainer()
			c.Mounts = append(c.Mounts, &api.Mount{Type: api.Mount_CLUSTER, Source: source, Target: "/" + source, Readonly: name == "reader"})
		}
		all = append(all, s)
	}
	add("db", 1, api.UpdateConfig_START_FIRST, "data", "journal")
	add("pair", 2, api.UpdateConfig_STOP_FIRST, "shared")
	add("sidecar", 1, api.UpdateConfig_START_FIRST, "shared")
	add("fleet", 2, api.UpdateConfig_STOP_FIRST, "group:disks")
	add("writer", 1, api.UpdateConfig_START_FIRST, "pages")
	add("reader", 2, api.UpdateConfig_START_FIRST, "pages")
	return all
}

// runVolumes simulates a cluster whose services use cluster volumes. It returns what failed, or "".
func runVolumes(t testing.TB, pick func(n int) int) (failed string) {
	w := &world{pick: pick, now: storetest.Start(), past: newPast()}
	s := &storage{world: w, attached: map[string][]string{}, mounted: map[mountPoint]mountState{}, tampered: map[string]bool{}}
	s.attaches = w.pick(3) < 2
	all := volumeServices()
	first := w.pick(len(all))
	w.storage, w.specs = s, append(all, all...)[first:first+1+w.pick(3)]
	w.store = storetest.NewLeader(t, "m", store.Options{ClusterID: clusterID, Clock: w.clock, Distrusts: w.distrusts}).Auto(true).Store
	defer w.explainFailure(&failed)
	w.seen = w.store.Root()
	w.elect()
	w.update("a cluster with volumes", func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: clusterID, Format: store.Format, Spec: api.ClusterSpec{
			Controllers: true, Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: []int64{3, 0}[w.pick(2)]},
		}})
		for _, spec := range volumeSpecs() {
			if err == nil {
				_, err = rules.Create(tx, &api.Volume{Spec: spec})
			}
		}
		return err
	})
	for range engines {
		w.join()
	}
	if w.pick(4) == 3 {
		s.full = w.engines[1].machine
	}
	for range steps {
		w.happen()
	}
	s.recover()
	return ""
}

// happen lets one thing happen in a run with volumes.
func (s *storage) happen() {
	switch n := s.pick(27); {
	case n < 4:
		s.leader.work()
	case n < 6:
		if s.depth == 1 {
			s.calm = true
			s.work(time.Duration(1+s.pick(20)) * time.Second)
			s.calm = false
		}
	case n < 9:
		s.engines[s.pick(len(s.engines))].work()
	case n < 11:
		s.deliver()
	case n < 14:
		s.answer()
	case n < 16:
		s.deliverReport()
	case n < 18:
		s.pass([]time.Duration{time.Second, 5 * time.Second, 20 * time.Second, 70 * time.Second}[s.pick(4)])
	case n < 23:
		s.troubleOrUse()
	case n < 26:
		if s.depth == 1 {
			s.mislead()
		}
	default:
		s.elect()
	}
}

func (s *storage) troubleOrUse() {
	spec := s.specs[s.pick(len(s.specs))].Copy()
	name := spec.Annotations.Name
	found, _ := store.Services.FindAll(s.store.Root(), store.ByName(name))
	switch n := s.pick(10); {
	case len(found) == 0:
		s.update("create "+name, func(tx *store.Tx) error {
			_, err := rules.CreateService(tx, spec)
			return err
		})
	case n < 2:
		s.names++
		spec.Task.GetContainer().Env = []string{fmt.Sprint("VERSION=", s.names)}
		s.deploy("update "+name, found[0], spec)
	case n < 3:
		s.removeService(found[0])
	case n < 4:
		s.setAvailability(volumeSpecs()[s.pick(len(volumeSpecs()))].Annotations.Name, api.VolumeSpec_VolumeAvailability(s.pick(3)))
	default:
		s.unplug()
	}
}

// unplug is trouble. The engine of a node that is removed is switched off, as the operator must have made sure.
func (s *storage) unplug() {
	calm := s.calm
	s.calm = true // a node joins without an election in between, which would run into the call that is under way
	s.trouble()
	s.calm = calm
}

func (s *storage) removeService(service *api.Service) {
	s.update("remove "+service.Spec.Annotations.Name, func(tx *store.Tx) error {
		_, err := rules.RemoveService(tx, service.ID)
		return err
	})
}

func (s *storage) setAvailability(name string, a api.VolumeSpec_VolumeAvailability) {
	s.update(fmt.Sprint("volume ", name, ": ", a), func(tx *store.Tx) error {
		found, err := store.Volumes.FindAll(tx, store.ByName(name))
		if err != nil {
			return err
		}
		v := found[0].Copy()
		v.Spec.Availability = a
		_, err = rules.Update(tx, v, true)
		return err
	})
}

// work lets everybody do what is to be done for some time, and returns the number of revisions.
func (s *storage) work(d time.Duration) (revisions uint64) {
	first := s.store.Root().Revision()
	for end := s.now.Add(d); s.now.Before(end) && s.store.Root().Revision()-first <= endless; {
		before := s.store.Root().Revision()
		for _, e := range s.engines {
			e.work()
		}
		late := s.late
		s.late = nil
		s.report(&holdfast.WorkersReport{Tasks: late})
		s.leader.work()
		for len(s.calls)+len(s.reports) > 0 {
			s.answer()
			s.deliverReport()
		}
		if s.now = s.now.Add(10 * time.Millisecond); s.store.Root().Revision() == before {
			s.leader.behind = 0
			s.pass(1500 * time.Millisecond) // after a longer gap, the leader would forget what it has heard
		}
	}
	return s.store.Root().Revision() - first
}

// recover ends all trouble. Then each service must run, also after a drain, and nothing may be left once all is removed.
func (s *storage) recover() {
	s.tracef("nothing breaks any more")
	s.calm = true
	for _, e := range s.engines {
		if s.available(e, api.NodeSpec_ACTIVE); !e.connected {
			e.connect()
		}
	}
	for _, spec := range volumeSpecs() {
		s.setAvailability(spec.Annotations.Name, api.VolumeSpec_ACTIVE)
	}
	s.settle(nil)
	s.available(s.engines[0], api.NodeSpec_DRAIN)
	s.settle(s.engines[0])
	for _, service := range s.services() {
		s.removeService(service)
	}
	s.work(time.Minute)
	for v := range store.Volumes.After(s.store.Root(), "") {
		if _, err := s.store.Update(context.Background(), func(tx *store.Tx) error {
			_, err := rules.Remove(tx, store.Volumes.AnyTable, v.GetID(), 0)
			return err
		}); errkind.Is(err, errkind.Refused) {
			s.fail("an unused volume can be removed: %v", err)
		}
	}
	if s.work(time.Minute); len(s.attached) > 0 || store.Volumes.Count(s.store.Root(), "") > 0 {
		s.fail("removed volumes are deleted: the driver has %v", s.attached)
	}
}

// settle checks that all services come to run, and not on the drained engine, which may be nil.
func (s *storage) settle(drained *engine) {
	if s.work(4*time.Minute) > endless {
		s.fail("it settles: there were more than %d revisions", endless)
	}
	for _, service := range s.services() {
		running := uint64(0)
		for _, t := range find(s.store.Root(), store.ByServiceID(service.ID)) {
			if task.Running(t) && task.UpToDate(service, t) && (drained == nil || t.NodeID != drained.id) {
				running++
			} else if task.Live(t) {
				s.fail("every task gets its volumes: %s: %v", describe(t), t.Status)
			}
		}
		if want := service.Spec.GetReplicated().Replicas; running != want {
			s.fail("the wanted number is reached: %s has %d of %d", service.Spec.Annotations.Name, running, want)
		}
	}
	if s.work(time.Minute) > 0 {
		s.fail("an idle cluster writes nothing")
	}
}
