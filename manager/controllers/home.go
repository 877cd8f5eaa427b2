package controllers

import (
	"context"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/orchestration/localdata"
	"holdfast/internal/orchestration/task"
	"holdfast/internal/terminal/display"
	"holdfast/manager/state/store"
)

// ChooseHome implements holdfast.HomesServer. It stores the decision, and Services carries it out.
func (s *Server) ChooseHome(ctx context.Context, r *holdfast.ChooseHomeRequest) (*holdfast.ChooseHomeResponse, error) {
	if r.Node != "" && !r.GoBack {
		return nil, errkind.Field("node", "requires go_back")
	}
	reply := &holdfast.ChooseHomeResponse{}
	_, err := s.Store.Update(ctx, func(tx *store.Tx) error {
		service := store.Services.Get(tx, r.ServiceID).Copy()
		if service == nil {
			return errcode.NotFound.New().On(store.Services.Noun(), r.ServiceID)
		}
		v, err := newView(tx)
		if err != nil {
			return err
		}
		c := choice{ChooseHomeRequest: r, service: service, view: v, now: tx.Now()}
		if reply.Slots, err = c.store(); err != nil {
			return errkind.Naming(err, store.Services.Noun(), service.Spec.Annotations.Name)
		}
		_, err = store.Services.Update(tx, service)
		return err
	})
	if err != nil {
		return nil, err
	}
	return reply, nil
}

// choice is a user's decision about the slots of a service that have left their data.
type choice struct {
	*holdfast.ChooseHomeRequest
	service *api.Service
	view    *view
	now     time.Time
}

// store puts the decision into the service, and returns the slots that it applies to.
func (c choice) store() (decided []uint64, _ error) {
	var all []*api.LeftData
	for _, slot := range localdata.Slots(c.service.LeftData) {
		left := slices.DeleteFunc(slices.Clone(c.service.LeftData), func(d *api.LeftData) bool { return d.Slot != slot })
		places := slices.DeleteFunc(slices.Clone(left), func(d *api.LeftData) bool { return !c.names(d) })
		switch {
		case len(places) == 0:
			all = append(all, left...)
			continue
		case c.GoBack:
			if err := c.checkWayBack(places); err != nil {
				return nil, err
			}
			// The user has chosen among the copies, so the others are given up.
			left, places[0].Decision = places, api.LeftData_GO_BACK
		default:
			for _, d := range left {
				d.Decision = api.LeftData_ACCEPT
			}
		}
		all, decided = append(all, left...), append(decided, slot)
	}
	// Accepting twice is harmless, but a user who asks for the data must not believe that it is back.
	if len(decided) == 0 && c.GoBack {
		return nil, errkind.New(errkind.Refused, "no such slot has left its data, so there is nothing to go back to").
			WithHint("to see what was left where: ctl service home %s", c.quotedName())
	}
	c.service.LeftData = all
	return decided, nil
}

// names reports whether the request is about a record.
func (c choice) names(d *api.LeftData) bool {
	return (c.Slot == 0 || c.Slot == d.Slot) && (c.Node == "" || c.Node == d.NodeID || strings.EqualFold(c.Node, d.Hostname))
}

func (c choice) quotedName() string { return display.ShellWord(c.service.Spec.Annotations.Name) }

// checkWayBack fails unless a slot can go back to exactly one place. Otherwise its task would be stopped for nothing.
func (c choice) checkWayBack(places []*api.LeftData) error {
	d := places[0]
	if len(places) > 1 {
		var names []string
		for _, d := range places {
			names = append(names, localdata.NodeName(d))
		}
		return errkind.New(errkind.Refused, "task %d has left data on several nodes; from the oldest to the newest: %s",
			d.Slot, strings.Join(names, ", ")).
			WithHint("choose one, for example: ctl service home --back --slot %d --node %s %s", d.Slot, d.NodeID, c.quotedName())
	}
	if !localdata.HasHomes(&c.service.Spec) {
		return errkind.New(errkind.Refused, "no longer mounts a local volume").WithHint("add the mount again, and repeat the command")
	}
	nodeID := d.NodeID
	if heir := task.Heir(c.view.Node(d.NodeID), d.Hostname, slices.Values(c.view.Workers())); heir != nil {
		nodeID = heir.ID
	}
	if d.OnNamesake && nodeID != d.NodeID {
		return errkind.New(errkind.Refused, "task %d already runs on the node that has taken the place of %s", d.Slot, localdata.NodeName(d)).
			WithHint("check its data, and then end the report: ctl service home --accept --slot %d %s", d.Slot, c.quotedName())
	}
	if c.view.Node(nodeID) == nil {
		return errkind.New(errkind.Refused, "task %d cannot go back to node %s, which was removed", d.Slot, localdata.NodeName(d)).
			WithHint("let that machine join again with the same hostname, and repeat the command")
	}
	if why := c.view.balance.Reserve(c.service, d.Slot, nodeID, c.now); why != "" {
		return errkind.New(errkind.Refused, "task %d cannot go back to node %s, which is %s", d.Slot, localdata.NodeName(d), why).
			WithHint("make that node eligible for the service, and repeat the command")
	}
	return nil
}
