// Package quota bounds the number of tasks in a cluster, since every manager keeps all of them in memory.
//
//	err := quota.Admit(tx, old, spec) // before a service is written
//
// It counts the tasks that services ask for, not those that exist, so a request is refused before the first one is created. Each task has
// a copy of its service's spec, and counts as several if that is large.
package quota

import (
	"cmp"
	"fmt"
	"math"
	"sort"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Default is the limit of a cluster that sets none.
const Default = 120_000

const (
	// unitBytes is how much of what a task copies from its service counts as one task. It is rounded down.
	unitBytes = 384
	// networkBytes is about what a task copies of each of its networks.
	networkBytes = 256
	// withHistory is how many times the limit the current and the ended tasks may count together.
	withHistory = 2
)

// size is how many tasks a service asks for.
type size struct {
	slots  uint64
	global bool   // it has one slot on each engine instead
	weight uint64 // as how many each task counts
}

func sizeOf(s *api.ServiceSpec) size {
	copied := s.Task.Size() + s.Annotations.Size() + networkBytes*max(len(s.Task.Networks), len(s.Networks))
	if len(s.Endpoint.GetPorts()) > 0 { // as asked for and as published, and the ingress network
		copied += 2*s.Endpoint.Size() + networkBytes
	}
	return size{
		slots:  s.GetReplicated().GetReplicas() + s.GetReplicatedJob().GetTotalCompletions(), // a job keeps its completed tasks
		global: s.GetGlobal() != nil || s.GetGlobalJob() != nil,
		weight: uint64(max(1, copied/unitBytes)), //nolint:gosec // positive
	}
}

type bySize struct{}

// Class implements store.Classifier.
func (bySize) Class(o state.Object) any {
	s, _ := o.(*api.Service)
	return sizeOf(&s.Spec)
}

type byEngine struct{}

// Class implements store.Classifier.
func (byEngine) Class(o state.Object) any {
	n, ok := o.(*api.Node)
	return ok && kinds.IsWorker(n)
}

// demand is what all services ask for.
type demand struct {
	services map[any]int // by size
	engines  uint64
}

func demandOf(tx store.ReadTx) demand {
	engines := max(1, store.Nodes.Tally(tx, byEngine{})[true])
	return demand{store.Services.Tally(tx, bySize{}), uint64(engines)}
}

func (d demand) cost(s size) uint64 {
	if s.global {
		return d.engines * s.weight
	}
	return s.slots * s.weight
}

// upTo returns the total if no service gets more than a share.
func (d demand) upTo(share uint64) (sum uint64) {
	for class, n := range d.services {
		s, _ := class.(size)
		sum += min(d.cost(s), share) * uint64(n) //nolint:gosec // positive
	}
	return sum
}

func (d demand) total() uint64 { return d.upTo(math.MaxUint64) }

// settings returns the spec of the cluster, which is empty if there is no cluster yet.
func settings(tx store.ReadTx) *api.ClusterSpec {
	if c := store.ClusterOf(tx); c != nil {
		return &c.Spec
	}
	return &api.ClusterSpec{}
}

func limitOf(c *api.ClusterSpec) uint64 { return cmp.Or(c.Orchestration.MaxTasks, Default) }

// Use returns how many tasks the services ask of the managers, and the limit. If other controllers run the services, they ask for none.
func Use(tx store.ReadTx) (wanted, limit uint64) {
	c := settings(tx)
	if c.Controllers {
		wanted = demandOf(tx).total()
	}
	return wanted, limitOf(c)
}

// Admit fails with errkind.Limit if a spec makes a service grow beyond the limit. old is nil for a new service. A change that does not
// grow is always allowed, so that a cluster that is over its limit can be operated, and brought back below it.
func Admit(tx store.ReadTx, old *api.Service, spec *api.ServiceSpec) error {
	c := settings(tx)
	if !c.Controllers {
		return nil
	}
	d, next, had := demandOf(tx), sizeOf(spec), uint64(0)
	if old != nil {
		had = d.cost(sizeOf(&old.Spec))
	}
	cost, others, limit := d.cost(next), d.total()-had, limitOf(c)
	if cost <= had || others+cost <= limit {
		return nil
	}
	asks := fmt.Sprint(cost)
	if next.weight > 1 {
		asks += fmt.Sprintf(" (each of its tasks counts as %d, since its spec is large)", next.weight)
	}
	return &errkind.Error{
		Kind: errkind.Limit, Max: fmt.Sprint(limit, " tasks"),
		Msg: fmt.Sprintf("the cluster's limit is %d tasks: this service requires %s, and the other services require %d",
			limit, asks, others),
		Hint: "scale services down, or raise the limit if the managers have enough memory: ctl cluster update --max-tasks N",
	}
}

// Slots returns the number of slots up to which the reconciler may grow a service. That is all of them, unless the cluster is over its
// limit: migrated data had none, it may have been lowered, and global services grow with the nodes. Then small services still get all
// their slots, and the large ones share the rest evenly.
func Slots(tx store.ReadTx, s *api.Service) uint64 {
	d, own, limit := demandOf(tx), sizeOf(&s.Spec), limitOf(settings(tx))
	share := d.cost(own)
	if d.upTo(share) > limit {
		share = uint64(sort.Search(int(share), func(n int) bool { return d.upTo(uint64(n)+1) > limit })) //nolint:gosec // limited by the rules
	}
	return max(1, share/own.weight) // one task takes no more memory than its service does
}

// History returns how many tasks a slot may keep, including its current one. That is the cluster's task history limit, or less if the
// history of so many slots would not fit.
func History(tx store.ReadTx) int {
	c := settings(tx)
	fits := int64(max(1, withHistory*min(limitOf(c), math.MaxInt32/withHistory)/max(1, demandOf(tx).total()))) //nolint:gosec // below 2^31
	if keep := c.Orchestration.TaskHistoryRetentionLimit; keep >= 0 {
		return int(min(keep, fits))
	}
	return int(fits)
}
