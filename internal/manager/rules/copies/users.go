package copies

import (
	"fmt"
	"slices"
	"sync"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// Users knows which slots use which local volumes, or will when they next get a task. It is safe for concurrent use.
type Users struct {
	tx    store.ReadTx
	slots func() map[copyKey][]string
	only  map[string]bool // the IDs of the nodes that it can be asked about, or nil for all
}

// copyKey is a volume on a node. Without a node, it stands for whichever copy a slot without a home would choose.
type copyKey struct{ nodeID, name string }

// NewUsers returns the users in a view. It reads the services when it is first asked.
func NewUsers(tx store.ReadTx) *Users {
	u := &Users{tx: tx}
	u.slots = sync.OnceValue(u.read)
	return u
}

// newUsersOf is NewUsers for the nodes of some volumes. Under the write lock, it is too slow to expand the templates of all other nodes.
func newUsersOf(tx store.ReadTx, volumes []holdfast.NodeVolume) *Users {
	u := NewUsers(tx)
	u.only = map[string]bool{"": true} // see copyKey
	for _, v := range volumes {
		u.only[v.NodeID] = true
	}
	return u
}

// At returns the names of the slots that have a task or their home on a node, and use a volume there. Names may repeat.
func (u *Users) At(nodeID, name string) []string {
	return slices.Clone(u.slots()[copyKey{nodeID, name}])
}

// Of is At with the slots that have no home yet, and could choose that copy. The names are in order, and do not repeat.
func (u *Users) Of(nodeID, name string) []string {
	all := u.At(nodeID, name)
	if !Get(u.tx, nodeID, name).GetEarlier() {
		all = append(all, u.slots()[copyKey{name: name}]...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (u *Users) read() map[copyKey][]string {
	found := map[copyKey][]string{}
	add := func(nodeID string, t *api.Task) {
		if u.only != nil && !u.only[nodeID] {
			return
		}
		for _, m := range t.Spec.GetContainer().GetMounts() {
			if m.GetType() == api.Mount_VOLUME && m.Source != "" {
				key := copyKey{nodeID, validate.SourceIn(m, t, store.Nodes.Get(u.tx, nodeID))}
				found[key] = append(found[key], slotName(t))
			}
		}
	}

	services, _ := store.Services.FindAll(u.tx, store.All()) // that needs no index
	for _, s := range services {
		if len(s.Spec.Task.GetContainer().GetMounts()) == 0 && s.PreviousSpec == nil {
			continue
		}
		tasks, _ := store.Tasks.FindAll(u.tx, store.ByServiceID(s.ID)) // the table has this index
		for _, t := range tasks {
			if task.OnNode(t) && task.Wanted(t) {
				add(t.NodeID, t)
			}
		}
		if !localdata.HasHomes(&s.Spec) || servicelabel.IsOneOff(&s.Spec) {
			continue
		}

		homes := localdata.Homes(s, tasks)
		for _, home := range homes {
			add(home.NodeID, TaskIn(s, home.Slot))
		}
		if len(homes) == 0 && progress.WantedSlots(s) <= 1 {
			add("", TaskIn(s, 1))
		}
	}
	return found
}

// slotName returns what users call the slot of a task, such as db.1.
func slotName(t *api.Task) string {
	if t.Slot == 0 {
		return t.ServiceAnnotations.Name
	}
	return fmt.Sprintf("%s.%d", t.ServiceAnnotations.Name, t.Slot)
}
