package world

import (
	"cmp"
	"strconv"
)

// State is the state of a task, with the numbers of both APIs.
type State int32

// The states of a task.
const (
	New       State = 0
	Pending   State = 64
	Assigned  State = 192
	Preparing State = 320
	Ready     State = 384
	Starting  State = 448
	Running   State = 512
	Complete  State = 576
	Shutdown  State = 640
	Failed    State = 704
	Rejected  State = 768
	Remove    State = 800
	Orphaned  State = 832
)

func (s State) String() string {
	return cmp.Or(map[State]string{
		New: "new", Pending: "pending", Assigned: "assigned", Preparing: "preparing", Ready: "ready", Starting: "starting",
		Running: "running", Complete: "complete", Shutdown: "shutdown", Failed: "failed", Rejected: "rejected", Remove: "remove",
		Orphaned: "orphaned",
	}[s], strconv.Itoa(int(s)))
}

// Task is a task of either API.
type Task struct {
	ID, Service, Node, Image string
	Number                   uint64 // of its slot
	Global                   bool   // its node stands for its slot
	Desired, State           State
	Grace                    int    // the stop grace period in seconds
	Volume                   string // the name of its writable local volume, or ""
	HealthCheck              bool   // its spec has one
}

// GlobalLabel is a label that global services and global jobs have. A task does not tell its mode otherwise, since SwarmKit numbers the
// slots of replicated jobs from 0.
const GlobalLabel = "global"

func (t Task) slot() string {
	if t.Global {
		return t.Node
	}
	return strconv.FormatUint(t.Number, 10)
}

func (t Task) name() string { return t.Service + "." + t.slot() }

func (t Task) compare(o Task) int {
	return cmp.Or(cmp.Compare(t.Number, o.Number), cmp.Compare(t.slot(), o.slot()))
}
