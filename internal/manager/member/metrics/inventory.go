package metrics

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/manager/state/store"
)

const (
	// maxObjects is the number of services, of stacks, of nodes and of volumes that get their own series.
	maxObjects = 2000
	// maxLabel is the number of bytes of a name that a label keeps.
	maxLabel = 255
)

// inventory has the objects that get their own series. It is empty on a manager that is not the leader.
type inventory struct {
	services  []*serviceHealth
	releases  []*api.Release // the newest of each stack
	nodes     []*api.Node
	volumes   []*api.Volume
	deletions deletions
	omitted   map[string]int // the number of objects beyond maxObjects, by kind
	estimated int            // the number of services whose state is an estimate
}

func takeInventory(tx store.ReadTx, now time.Time) (inventory, error) {
	nodes, err := store.Nodes.FindAll(tx, store.All())
	if err != nil {
		return inventory{}, err
	}
	services, estimated, err := surveyServices(tx, nodes, now)
	if err != nil {
		return inventory{}, err
	}
	releases, err := newestReleases(tx)
	if err != nil {
		return inventory{}, err
	}
	volumes, err := store.Volumes.FindAll(tx, store.All())
	if err != nil {
		return inventory{}, err
	}
	deleting, err := surveyDeletions(tx, now)
	if err != nil {
		return inventory{}, err
	}
	in := inventory{omitted: map[string]int{}, estimated: estimated, deletions: deleting}
	in.services, in.omitted["service"] = mostUrgent(services, serviceUrgency)
	in.releases, in.omitted["stack"] = mostUrgent(releases, releaseUrgency)
	in.nodes, in.omitted["node"] = mostUrgent(nodes, nodeUrgency)
	in.volumes, in.omitted["volume"] = mostUrgent(volumes, volumeUrgency)
	return in, nil
}

// mostUrgent returns at most maxObjects objects, and the number of the others. Equally urgent objects keep their order, so that
// successive scrapes choose the same ones.
func mostUrgent[T any](all []T, urgency func(T) servicestate.Level) (kept []T, omitted int) {
	if len(all) <= maxObjects {
		return all, 0
	}
	slices.SortStableFunc(all, func(a, b T) int { return cmp.Compare(urgency(b), urgency(a)) })
	return all[:maxObjects], len(all) - maxObjects
}

func serviceUrgency(h *serviceHealth) servicestate.Level {
	switch {
	case h.restarts > 0, skippedRuns(h.Service) > 0, rolledBackAt(h.Service) != nil:
		return max(h.state.Level(), servicestate.Warning)
	case nextRun(h.Service) != nil: // a job can only be found overdue if it has series
		return max(h.state.Level(), servicestate.InProgress)
	}
	return h.state.Level()
}

func releaseUrgency(r *api.Release) servicestate.Level {
	switch {
	case r.Failure != "":
		return servicestate.Failure
	case isAutomaticRollback(r):
		return servicestate.Warning
	case r.SucceededAt == nil:
		return servicestate.InProgress
	}
	return servicestate.Good
}

func nodeUrgency(n *api.Node) servicestate.Level {
	switch {
	case n.Status.State == api.NodeStatus_READY:
		return servicestate.Good
	case n.Status.State == api.NodeStatus_DOWN && n.Spec.Availability != api.NodeSpec_DRAIN:
		return servicestate.Failure
	}
	return servicestate.Warning
}

// newestReleases returns the newest release of each stack that is installed, sorted by stack. No two have the same label.
func newestReleases(tx store.ReadTx) ([]*api.Release, error) {
	releases, err := store.Releases.Find(tx, store.All())
	if err != nil {
		return nil, err
	}
	last := map[string]*api.Release{}
	for r := range releases {
		if stack := stackOf(r.Annotations); last[stack] == nil || r.Number > last[stack].Number {
			last[stack] = r
		}
	}
	var all []*api.Release
	for _, stack := range slices.Sorted(maps.Keys(last)) {
		if !last[stack].Uninstalled {
			all = append(all, last[stack])
		}
	}
	return all, nil
}

func stackOf(a api.Annotations) string { return labelValue(a.Labels[kinds.StackLabel]) }

// labelValue makes a user's text fit for a label. Prometheus refuses a value that is not valid UTF-8.
func labelValue(text string) string {
	return display.CutBytes(text, maxLabel, "")
}
