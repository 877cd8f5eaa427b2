package rules

import (
	"cmp"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/orchestration/localdata"
	"holdfast/manager/state/store"
)

// Engines keep the volumes of a service that is removed. The releases of its stack therefore keep the homes of its slots, so that a
// service with the same name finds the data if a rollback, a deployment or a restore creates it again. So does a service with another
// name that uses the same volumes: that is how a service is renamed.

// releaseRoom is the room that homes leave in a release, for its outcome.
const releaseRoom = 8 << 10

// HomesOf returns the homes of a service that is being removed, or nil if there are none to keep.
func HomesOf(tx store.ReadTx, s *api.Service) *api.ServiceHomes {
	if !localdata.HasHomes(&s.Spec) {
		return nil
	}
	tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
	return &api.ServiceHomes{
		Service: s.Spec.Annotations.Name, Homes: localdata.Homes(s, tasks), LeftData: localdata.Left(s),
		Volumes: localdata.Heritable(&s.Spec.Task), Created: s.Meta.CreatedVersion.Index, Removed: tx.Revision() + 1,
	}
}

// KeepHomes adds homes to a release, as far as it has room for them. They must never keep a stack from being deployed or removed.
func KeepHomes(r *api.Release, homes ...*api.ServiceHomes) {
	for _, h := range homes {
		if h == nil {
			continue
		}
		r.Homes = slices.DeleteFunc(r.Homes, func(old *api.ServiceHomes) bool { return strings.EqualFold(old.Service, h.Service) })
		if r.Size()+h.Size()+releaseRoom <= store.MaxObjectBytes {
			r.Homes = append(r.Homes, h)
		}
	}
}

// releasesOf returns the releases of a service's stack, the newest first.
func releasesOf(tx store.ReadTx, s *api.Service) []*api.Release {
	stack := s.Spec.Annotations.Labels[store.StackLabel]
	if stack == "" {
		return nil
	}
	all, _ := store.Releases.FindAll(tx, store.ByStack(stack)) // the table has this index
	slices.SortFunc(all, func(a, b *api.Release) int { return cmp.Compare(b.Number, a.Number) })
	return all
}

// leaveHomes stores the homes of a service that is being removed in the newest release of its stack, if there is one.
func leaveHomes(tx *store.Tx, s *api.Service) error {
	homes := HomesOf(tx, s)
	if homes == nil {
		return nil
	}
	releases := releasesOf(tx, s)
	if len(releases) == 0 {
		return nil
	}
	r := releases[0].Copy()
	KeepHomes(r, homes)
	_, err := store.Releases.Update(tx, r)
	return err
}

// findHomes gives a new service the homes of the one whose place it takes in its stack. justRemoved has the homes that no release has yet.
func findHomes(tx store.ReadTx, s *api.Service, justRemoved []*api.ServiceHomes) {
	if !localdata.HasHomes(&s.Spec) {
		return
	}
	kept := slices.Clone(justRemoved)
	for _, r := range releasesOf(tx, s) {
		kept = append(kept, r.Homes...)
	}
	if found := predecessor(&s.Spec, kept); found != nil {
		s.Homes, s.LeftData = found.Homes, found.LeftData
	}
}

// predecessor returns the homes that a new service inherits, or nil. kept has those of removed services, the newest first.
func predecessor(spec *api.ServiceSpec, kept []*api.ServiceHomes) *api.ServiceHomes {
	var namesake, best *api.ServiceHomes
	hasSameName := func(h *api.ServiceHomes) bool { return strings.EqualFold(h.GetService(), spec.Annotations.Name) }
	if i := slices.IndexFunc(kept, hasSameName); i >= 0 {
		namesake = kept[i]
	}
	inCommon := func(h *api.ServiceHomes) int { return localdata.InCommon(&spec.Task, h.GetVolumes()) }
	for _, h := range kept {
		// A service that ran beside the namesake has data of its own. One that came after it has carried on with the namesake's data.
		ranBeside := h.GetCreated() < namesake.GetRemoved()
		if !ranBeside && len(h.GetHomes()) > 0 && inCommon(h) > inCommon(best) {
			best = h
		}
	}
	if best == nil || inCommon(best) < inCommon(namesake) {
		return namesake
	}
	return best
}
