package store

import (
	"strings"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
)

// By is a selector of objects. A call fails if its table does not have an index that the selector needs.
type By struct {
	op     byOp
	index  string
	value  string
	prefix bool
	of     []By // the operands of opOr and opAnd
}

type byOp int

const (
	opAll byOp = iota
	opValue
	opOr
	opAnd
)

// All reports whether b selects every object.
func (b By) All() bool { return b.op == opAll }

// Exact returns an index and a list of values: every selected object has one of the values in that index. ok is false
// if there is no such list, for example for a selection by prefix, or by different indexes combined with Or.
func (b By) Exact() (index string, values []string, ok bool) {
	switch b.op {
	case opValue:
		return b.index, []string{b.value}, !b.prefix
	case opAnd:
		for _, part := range b.of {
			index, values, ok = part.Exact()
			if ok {
				return index, values, true
			}
		}
	case opOr:
		for i, part := range b.of {
			x, v, exact := part.Exact()
			if !exact || i > 0 && x != index {
				return "", nil, false
			}
			index, values = x, append(values, v...)
		}
		return index, values, len(b.of) > 0
	}
	return "", nil, false
}

func value(index, v string) By { return By{op: opValue, index: index, value: v} }

// All selects every object.
func All() By { return By{} }

// Or selects the objects that match at least one of the selectors, each object once. Without selectors, it selects
// nothing.
func Or(of ...By) By { return By{op: opOr, of: of} }

// And selects the objects that match all of the selectors. Without selectors, it selects everything. It searches the
// index of the first selector and tests the others on each result, so put the most selective one first.
func And(of ...By) By { return By{op: opAnd, of: of} }

// ByID selects the object with an ID.
func ByID(id string) By { return value(indexID, id) }

// ByIDPrefix selects objects whose ID begins with prefix.
func ByIDPrefix(prefix string) By {
	return By{op: opValue, index: indexID, value: prefix, prefix: true}
}

// ByName selects objects by name, ignoring case.
func ByName(name string) By { return value(kinds.FieldName, strings.ToLower(name)) }

// ByNamePrefix selects objects whose name begins with prefix, ignoring case.
func ByNamePrefix(prefix string) By {
	return By{op: opValue, index: kinds.FieldName, value: strings.ToLower(prefix), prefix: true}
}

// ByRuntime selects services and tasks by runtime: "container", "attachment", or the kind of a generic runtime.
func ByRuntime(runtime string) By { return value("runtime", runtime) }

// ByNetworkID selects services and tasks that refer to a network.
func ByNetworkID(id string) By { return value("network", id) }

// BySecretID selects services and tasks that refer to a secret.
func BySecretID(id string) By { return value("secret", id) }

// ByConfigID selects services and tasks that refer to a config.
func ByConfigID(id string) By { return value("config", id) }

// ByDependency selects the services that depend on the one with a name, ignoring case.
func ByDependency(name string) By { return value("depends-on", strings.ToLower(name)) }

// ByPublishedPort selects services that publish a port, through the ingress network or on hosts. Port 0 selects
// nothing.
func ByPublishedPort(protocol api.PortConfig_Protocol, port uint32) By {
	return value("port", display.Port(protocol, port))
}

// StackLabel is the label that holds the name of an object's stack.
const StackLabel = kinds.StackLabel

// ByStack selects the objects of a stack: services, networks, secrets, configs and releases.
func ByStack(name string) By { return value("stack", name) }

// ByServiceID selects the tasks of a service.
func ByServiceID(id string) By { return value("service", id) }

// ByNodeID selects the tasks on a node.
func ByNodeID(id string) By { return value("node", id) }

// BySlot selects the tasks in one slot of a service.
func BySlot(serviceID string, slot uint64) By {
	return value("service-slot", kinds.ServiceSlot(serviceID, slot))
}

// ByServiceState selects the tasks of a service in one state.
func ByServiceState(serviceID string, s api.TaskState) By {
	return value("service-state", kinds.ServiceState(serviceID, s))
}

// ByDesiredState selects tasks by desired state.
func ByDesiredState(s api.TaskState) By { return value("desired-state", display.Word(s)) }

// ByTaskState selects tasks by current state.
func ByTaskState(s api.TaskState) By { return value("state", display.Word(s)) }

// ByRole selects nodes by their observed role.
func ByRole(r api.NodeRole) By { return value("role", display.Word(r)) }

// ByMembership selects nodes by membership.
func ByMembership(m api.NodeSpec_Membership) By { return value("membership", display.Word(m)) }

// ByField selects objects by the value of a field, as named in the description of their kind.
func ByField(name, v string) By { return value(name, v) }

// distinct returns the operands of an Or without those that select nothing but what another one does. Otherwise, a short request could
// search a whole table thousands of times.
func distinct(operands []By) (needed []By) {
	type search struct {
		index, value string
		prefix       bool
	}
	isUsed := map[search]bool{}
	for _, b := range operands {
		isUsed[search{b.index, b.value, b.prefix}] = false
	}
	for _, b := range operands {
		own := search{b.index, b.value, b.prefix}
		isCovered := isUsed[own]
		for n := 0; b.prefix && n < min(len(b.value), maxCoveringPrefix) && !isCovered; n++ {
			_, isCovered = isUsed[search{b.index, b.value[:n], true}]
		}
		isUsed[own] = true
		if b.op != opValue || !isCovered {
			needed = append(needed, b)
		}
	}
	return needed
}

// maxCoveringPrefix is longer than any name or ID.
const maxCoveringPrefix = 256
