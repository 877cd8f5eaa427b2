package oneoff

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/cli"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/task"
)

// place is the slot whose volumes the command uses, with its node.
type place struct {
	slot     uint64 // 0 in a global service
	nodeID   string // empty if the scheduler may choose
	hostname string
}

func (p place) String() string {
	if p.slot == 0 {
		return cmp.Or(p.hostname, p.nodeID)
	}
	return fmt.Sprintf("slot %d on %s", p.slot, cmp.Or(p.hostname, p.nodeID))
}

// findPlace returns where the command must run.
func (r *Runner) findPlace(ctx context.Context, s *api.Service, tasks []*api.Task, nodes map[string]*api.Node, o Options) (place, error) {
	wanted := place{slot: o.Slot}
	if o.Node != "" {
		n, err := command.Resolve(ctx, r.Client, kinds.Node(), o.Node)
		if err != nil {
			return place{}, err
		}
		wanted.nodeID = n.GetID()
	}

	at, err := choosePlace(&s.Spec, placesOf(s, tasks, nodes), wanted)
	if at.nodeID != "" && nodes[at.nodeID] == nil {
		return place{}, unplacedError(fmt.Sprintf("the node that has the data was removed (%v)", at))
	}
	return at, err
}

// placesOf returns where the slots of a service are, or were last. The tasks must be sorted as by task.Sort.
func placesOf(s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) (all []place) {
	known := map[task.Slot]bool{}
	if localdata.HasHomes(&s.Spec) {
		for _, home := range localdata.Homes(s, tasks) {
			all = append(all, place{home.Slot, home.NodeID, cmp.Or(nodes[home.NodeID].GetDescription().GetHostname(), home.Hostname)})
			known[task.Slot{Number: home.Slot}] = true
		}
	}

	// A global service has no homes, and neither has one with caches.
	for _, t := range tasks {
		if n := nodes[t.NodeID]; n != nil && !known[task.SlotOf(t)] {
			all = append(all, place{t.Slot, n.ID, n.Description.GetHostname()})
			known[task.SlotOf(t)] = true
		}
	}
	return all
}

// choosePlace returns the place that matches the user's choice. It never guesses between different data.
func choosePlace(spec *api.ServiceSpec, places []place, wanted place) (place, error) {
	name := spec.Annotations.Name
	isGlobal := spec.GetGlobal() != nil || spec.GetGlobalJob() != nil
	keepsData := spec.Sticky || task.HasLocalVolume(&spec.Task) || hasMountPerSlot(&spec.Task)
	isBound := wanted.slot != 0 || (keepsData && len(places) > 0)
	switch {
	case isGlobal && wanted.slot != 0:
		return place{}, cli.Usagef("%s is global, so it has no slots: use --node", name)
	case !isBound && isGlobal:
		return wanted, nil
	case !isBound:
		return place{slot: 1, nodeID: wanted.nodeID}, nil
	}

	matching := slices.DeleteFunc(slices.Clone(places), func(p place) bool { return !p.matches(wanted) })
	if len(matching) == 0 {
		return place{}, errkind.New(errkind.NotFound, "has no such slot or node; it has %s", listPlaces(places)).On("service", name)
	}

	hasOtherData := func(p place) bool { return p.nodeID != matching[0].nodeID || hasMountPerSlot(&spec.Task) }
	if slices.ContainsFunc(matching[1:], hasOtherData) {
		err := cli.Usagef("%s has data in several places: %s", name, listPlaces(matching))
		err.Hint = "choose one with --slot"
		if isGlobal {
			err.Hint = "choose one with --node"
		}
		return place{}, err
	}
	return matching[0], nil
}

// matches reports whether p agrees with the fields that are set in wanted.
func (p place) matches(wanted place) bool {
	return p.slot == cmp.Or(wanted.slot, p.slot) && p.nodeID == cmp.Or(wanted.nodeID, p.nodeID)
}

func hasMountPerSlot(spec *api.TaskSpec) bool {
	return slices.ContainsFunc(spec.GetContainer().GetMounts(), func(m *api.Mount) bool { return strings.Contains(m.Source, ".Task.Slot") })
}

func listPlaces(places []place) string {
	const maxNamed = 10
	var names []string
	for _, p := range places[:min(len(places), maxNamed)] {
		names = append(names, p.String())
	}
	if more := len(places) - maxNamed; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return cmp.Or(strings.Join(names, ", "), "no tasks")
}
