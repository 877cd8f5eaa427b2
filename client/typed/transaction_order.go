package typed

import (
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// The managers check the rules of owners after each operation, but a transaction knows only the outcome for each name. This file finds an
// order of the operations that keeps those rules.

// operationsOf returns the operations of a transaction. keys has the names of its entries, sorted. Without owners, that is their order.
func operationsOf(items map[key]entry, keys []key) (operations []*holdfast.Operation) {
	involvesOwner := func(k key) bool {
		e := items[k]
		return e.isChanged() && (e.read.GetOwner() != "" || e.now.GetOwner() != "")
	}
	if !slices.ContainsFunc(keys, involvesOwner) {
		for _, k := range keys {
			operations = append(operations, items[k].removal()...)
			operations = append(operations, items[k].write()...)
		}
		return operations
	}

	o := &ownerOrder{items: items, children: map[key][]key{}, written: map[key]bool{}, removed: map[key]bool{}}
	for _, k := range keys {
		if stored := items[k].read; stored.GetOwner() != "" {
			o.children[ownerOf(stored)] = append(o.children[ownerOf(stored)], k)
		}
	}

	// Removals come last, because nothing can join or leave the tree of an item that is being deleted.
	for _, k := range keys {
		o.addWrite(k)
	}
	for _, k := range keys {
		o.addRemoval(k)
	}
	return o.operations
}

// ownerOrder collects operations, each after those that it depends on. It visits each only once, so it also ends for a cycle of owners,
// which the managers refuse.
type ownerOrder struct {
	items            map[key]entry
	children         map[key][]key // by their stored owners
	written, removed map[key]bool
	operations       []*holdfast.Operation
}

// addWrite adds the creation or the update of an item, if the transaction has one.
func (o *ownerOrder) addWrite(k key) {
	e := o.items[k]
	if o.written[k] || e.now == nil || !e.isChanged() {
		return
	}
	o.written[k] = true

	o.addRemoval(k) // of an earlier item with the same name
	if e.now.Owner != "" {
		o.addWrite(ownerOf(e.now))
	}
	if e.changesOwner() { // only an item without children can get a new owner
		o.addDepartures(k)
	}
	o.operations = append(o.operations, e.write()...)
}

// addRemoval adds the removal of an item, if the transaction has one. After its children, the item can go at once.
func (o *ownerOrder) addRemoval(k key) {
	e := o.items[k]
	if o.removed[k] || !e.isRemoved() {
		return
	}
	o.removed[k] = true

	o.addDepartures(k)
	o.operations = append(o.operations, e.removal()...)
}

// addDepartures adds the operations that take children away from an item.
func (o *ownerOrder) addDepartures(owner key) {
	for _, child := range o.children[owner] {
		switch e := o.items[child]; {
		case e.isRemoved():
			o.addRemoval(child)
		case e.changesOwner():
			o.addWrite(child)
		}
	}
}

func ownerOf(r *api.Resource) key {
	kind, name, _ := strings.Cut(r.Owner, "/")
	return keyOf(kind, name)
}
