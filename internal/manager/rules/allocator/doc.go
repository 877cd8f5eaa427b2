// Package allocator gives out what only one object can have: subnets and VXLAN IDs to networks, published ports and virtual IPs to
// services, and addresses to tasks and nodes.
//
//	a := allocator.New(tx)
//	err := a.Network(n) // before the network is created in the same transaction
//
// It keeps nothing in memory: the store knows what is taken, since it has an index of all that objects hold, and refuses a transaction that
// gives one thing to two of them. A virtual IP or port that a service gives up stays taken until the tasks that have it have ended.
package allocator

import (
	"fmt"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// Allocator gives out addresses in one transaction.
type Allocator struct {
	tx    *store.Tx
	left  map[string]int  // at most so many addresses are free in these networks, which need not be searched for more
	given map[string]bool // what was given out, since its object may not be in the store yet
	clear map[string]bool // IDs of the services whose ports no task of another one has
}

// New returns an allocator for a transaction.
func New(tx *store.Tx) *Allocator {
	return &Allocator{tx: tx, left: map[string]int{}, given: map[string]bool{}, clear: map[string]bool{}}
}

// Enabled reports whether the managers run the cluster's services. If others do, they also give out the addresses.
func Enabled(tx store.ReadTx) bool {
	cluster := store.ClusterOf(tx) // it is cached, and every write of a service asks
	return cluster != nil && cluster.Spec.Controllers
}

// take reports whether a value was free, and takes it.
func (a *Allocator) take(value string) bool {
	if a.taken(value) {
		return false
	}
	a.given[value] = true
	return true
}

func (a *Allocator) taken(value string) bool {
	t, _ := a.tx.Holder(kinds.FieldHeld, value)
	return t != nil || a.given[value] || len(a.tasksWith(kinds.FieldEndpoint, value)) > 0
}

// tasksWith returns the versions of the tasks that have a value in an index, by their IDs.
func (a *Allocator) tasksWith(field, value string) map[string]uint64 {
	return a.find(store.Tasks.AnyTable, store.ByField(field, value))
}

func (a *Allocator) find(t *store.AnyTable, by store.By) map[string]uint64 {
	found, err := t.Versions(a.tx, by)
	if err != nil { // to go on without them would give an address twice
		panic(fmt.Sprintf("allocator: %v", err))
	}
	return found
}

// otherTasks returns the IDs of the tasks that have a virtual IP or port, and belong to another service.
func (a *Allocator) otherTasks(s *api.Service, value string) []string {
	users := a.tasksWith(kinds.FieldEndpoint, value)
	if len(users) > 0 && s.ID != "" {
		for id := range a.tasksWith("service", s.ID) {
			delete(users, id)
		}
	}
	return slices.Sorted(maps.Keys(users))
}

// network returns a network that has been allocated. One that was created while others ran the services may not be yet.
func (a *Allocator) network(id string) (*api.Network, error) {
	n := store.Networks.Get(a.tx, id)
	if n == nil {
		return nil, errcode.NotFound.New().On(store.Networks.Noun(), id)
	}
	if n.DriverState != nil && n.IPAM != nil {
		return n, nil
	}
	next := *n
	if err := a.Network(&next); err != nil {
		return nil, err
	}
	return store.Networks.Update(a.tx, &next)
}
