package stackapi

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/internal/localdata"
	"holdfast/manager/state/store"
)

// Engines keep the volumes of a service that is removed. A release therefore keeps the homes of its slots, so that a service with the
// same name finds the data if a rollback or a deployment creates it again.

// homesOf returns the homes of the stack's services that have any. It must be called before they are removed.
func (d *deployment) homesOf(services []*api.Service) (all []*api.ServiceHomes) {
	if store.FormatOf(d.tx) < store.FormatLeftData {
		return nil
	}
	for _, s := range services {
		if !localdata.HasHomes(&s.Spec) {
			continue
		}
		homes := localdata.Homes(s, slices.Collect(find(d.tx, store.Tasks, store.ByServiceID(s.ID))))
		all = append(all, &api.ServiceHomes{Service: s.Spec.Annotations.Name, Homes: homes, LeftData: localdata.Left(s)})
	}
	return all
}

// removeOtherServices removes the services that a plan does not want, and notes their homes for the new release.
func (d *deployment) removeOtherServices(p *plan) error {
	before := services().ofStack(d.tx, d.stack)
	if err := services().removeOthers(d, p.services, p.keepOthers); err != nil {
		return err
	}
	d.homes = d.homesOf(slices.DeleteFunc(before, func(s *api.Service) bool { return store.Services.Version(d.tx, s.ID) != 0 }))
	return nil
}

// keepHomes adds homes to a release, as far as it has room for them. They must never keep a stack from being deployed or removed.
func keepHomes(r *api.Release, homes []*api.ServiceHomes) {
	const framing = 16
	room := store.MaxObjectBytes - 2*outcomeRoom - r.Size()
	for _, h := range homes {
		if size := h.Size() + framing; size <= room {
			r.Homes, room = append(r.Homes, h), room-size
		}
	}
}

// returnHome gives a service that this deployment has created the homes of the last one with its name.
func (d *deployment) returnHome(s *api.Service) error {
	if d.ownServices[s.ID] || !localdata.HasHomes(&s.Spec) {
		return nil
	}
	for _, r := range slices.Backward(d.releases) {
		for _, kept := range slices.Backward(r.Homes) {
			if strings.EqualFold(kept.Service, s.Spec.Annotations.Name) {
				s = s.Copy()
				s.Homes, s.LeftData = kept.Homes, kept.LeftData
				_, err := store.Services.Update(d.tx, s)
				return err
			}
		}
	}
	return nil
}
