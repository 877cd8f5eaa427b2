package page

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/localdata"
)

// waitingSlot is a slot whose task waits for the node that has its data.
type waitingSlot struct {
	Slot      uint64
	Volumes   []link
	Node      link
	NodeState state
	Remedies  []remedy
}

type remedy struct{ Purpose, Command string }

func waitingSlots(ctx context.Context, q *request, s *api.Service, tasks []*api.Task, nodes map[string]*api.Node) ([]waitingSlot, error) {
	waiting := slices.DeleteFunc(localdata.Newest(tasks), func(t *api.Task) bool {
		return !localdata.Waits(t) || localdata.HomeOf(t).NodeID == ""
	})
	if len(waiting) == 0 {
		return nil, nil
	}

	// The source of a mount can be a template, so only the records have the names of the volumes.
	name := s.Spec.Annotations.Name
	records, err := readLocalVolumes(ctx, q, holdfast.Selector{Where: ".writer=" + strconv.Quote(name)}, "")

	var all []waitingSlot
	for _, t := range waiting {
		home := localdata.HomeOf(t)
		n := nodes[home.NodeID]
		w := waitingSlot{Slot: t.Slot, Node: link{Text: localdata.NodeName(home)}, NodeState: state{bad, "removed"}}
		if n != nil {
			w.Node, w.NodeState = link{nodeName(n), address("node", "id", n.ID)}, nodeState(n)
		}

		isSlot := func(w api.LocalVolume_Writer) bool { return w.Service == name && w.Slot == t.Slot }
		for _, v := range records {
			if v.NodeID == home.NodeID && !v.Earlier && slices.ContainsFunc(v.Writers, isSlot) {
				w.Volumes = append(w.Volumes, link{v.Annotations.Name, address("volumes", "text", v.Annotations.Name)})
			}
		}

		w.Remedies = remediesOf(s, t, w, n)
		all = append(all, w)
	}
	return all, err
}

// remediesOf returns the commands that end a wait, those that keep the data first. n is nil if the node was removed.
func remediesOf(s *api.Service, t *api.Task, w waitingSlot, n *api.Node) (all []remedy) {
	name, node := s.Spec.Annotations.Name, display.ShellWord(w.Node.Text)
	isUp := n.GetStatus().State == api.NodeStatus_READY

	if !isUp {
		all = append(all, remedy{"If its engine has joined again as a new node", "ctl node replace " + node})
	}
	if n != nil && n.Spec.Availability != api.NodeSpec_ACTIVE {
		all = append(all, remedy{"To let the node run tasks again", "ctl node activate " + node})
	}
	if isUp && len(w.Volumes) > 0 {
		slot := display.ShellWord(name + "." + decimal(w.Slot))
		all = append(all, remedy{"To move the task with its data", "ctl service move " + slot + " --to NODE"})
	}

	// The managers advise to give the data up only if a change on its node may not help.
	if accept := "ctl service home --accept " + display.ShellWord(name); strings.HasSuffix(t.Status.Err, accept) {
		all = append(all, remedy{"To continue elsewhere without the data", accept})
	}
	return all
}
