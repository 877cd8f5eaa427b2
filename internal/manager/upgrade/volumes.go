package upgrade

import (
	"cmp"
	"context"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/copies"
	"holdfast/internal/model/clusterstate"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/manager/state/store"
)

// note is what format 7 says about a copy of a local volume.
type note struct {
	at      *api.SlotHome
	volume  string
	writer  api.LocalVolume_Writer
	earlier bool
}

// recordVolumes turns the homes of slots, the data that they have left, and the homes in releases into records. Only format 8 has that
// kind, so this comes after the number is raised. Each leader looks again, since the last one may have died halfway.
func recordVolumes(ctx context.Context, s leader.Members) error {
	root := s.Root()
	if rules.Follows(root) != "" || clusterstate.IsHandedBack(store.ClusterOf(root)) {
		return nil
	}

	// A copy that any slot still uses must not be marked as earlier, so those come first.
	notes := append(notesOfServices(root), notesOfReleases(root)...)
	inUse := slices.DeleteFunc(slices.Clone(notes), func(n note) bool { return n.earlier })
	earlier := slices.DeleteFunc(notes, func(n note) bool { return !n.earlier })
	err := store.Splitter[note]{Most: store.MaxOperations, Write: func(part []note) error {
		_, err := s.Update(ctx, func(tx *store.Tx) error { return writeNotes(tx, part) })
		return err
	}}.All(append(inUse, earlier...))
	if err != nil {
		return err
	}

	if err := rewrite(store.Services, func(_ store.ReadTx, s *api.Service) error { s.LeftData = nil; return nil })(ctx, s); err != nil {
		return err
	}
	return rewrite(store.Releases, func(_ store.ReadTx, r *api.Release) error { r.Homes = nil; return nil })(ctx, s)
}

func writeNotes(tx *store.Tx, notes []note) error {
	for _, n := range notes {
		old := copies.Get(tx, n.at.NodeID, n.volume)
		if old != nil && old.Earlier != n.earlier {
			continue
		}
		err := copies.Edit(tx, n.at, n.volume, func(v *api.LocalVolume) {
			v.Earlier = n.earlier
			copies.AddWriter(v, n.writer)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// notesOfServices returns the data that slots have left, and the homes that have no record of their slots.
func notesOfServices(tx store.ReadTx) (all []note) {
	for o := range store.Services.After(tx, "") {
		s, _ := o.(*api.Service)
		if !localdata.HasHomes(&s.Spec) {
			continue
		}

		records, _ := store.LocalVolumes.FindAll(tx, store.ByField("writer", s.Spec.Annotations.Name)) // both tables have these indexes
		tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID))
		homes := slices.DeleteFunc(localdata.Homes(s, tasks), func(home *api.SlotHome) bool {
			return slices.ContainsFunc(records, func(v *api.LocalVolume) bool { return v.NodeID == home.NodeID })
		})
		all = append(all, notesOf(s, homes, s.LeftData, false)...)
	}
	return all
}

// notesOfReleases returns the homes of removed services. They are earlier copies if a service with that name has had other homes since.
func notesOfReleases(tx store.ReadTx) (all []note) {
	var removed []*api.ServiceHomes
	for o := range store.Releases.After(tx, "") {
		r, _ := o.(*api.Release)
		removed = append(removed, r.Homes...)
	}
	slices.SortFunc(removed, func(a, b *api.ServiceHomes) int { return cmp.Compare(b.GetRemoved(), a.GetRemoved()) })

	hasNewer := map[string]bool{}
	for _, h := range removed {
		c := &api.ContainerSpec{}
		for _, name := range h.GetVolumes() {
			c.Mounts = append(c.Mounts, &api.Mount{Type: api.Mount_VOLUME, Source: name})
		}
		s := &api.Service{Spec: api.ServiceSpec{
			Annotations: api.Annotations{Name: h.GetService()}, Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: c}},
		}}

		present, _ := store.Services.CountBy(tx, store.ByName(h.GetService())) // every table has this index
		all = append(all, notesOf(s, h.GetHomes(), h.GetLeftData(), hasNewer[h.GetService()] || present > 0)...)
		hasNewer[h.GetService()] = true
	}
	return all
}

func notesOf(s *api.Service, homes []*api.SlotHome, left []*api.LeftData, homesAreEarlier bool) (all []note) {
	add := func(at *api.SlotHome, earlier bool) {
		for _, u := range copies.UsesOf(s, copies.TaskIn(s, at.GetSlot())) {
			if u.Writes && at.GetNodeID() != "" {
				all = append(all, note{at: at, volume: u.Name, writer: copies.WriterOf(s, at.Slot), earlier: earlier})
			}
		}
	}
	for _, home := range homes {
		add(home, homesAreEarlier)
	}
	for _, d := range left {
		add(&api.SlotHome{Slot: d.GetSlot(), NodeID: d.GetNodeID(), Hostname: d.GetHostname()}, true)
	}
	return all
}
