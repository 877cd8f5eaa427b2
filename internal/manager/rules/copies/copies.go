// Package copies knows which nodes have a copy of a local volume, and which task may start on one.
//
//	found := copies.NewFinder(tx).Find(service, t, home, allows) // where a task has to go
//	err := copies.Record(tx, service, t)                         // when it is assigned
//	why := copies.NewGuard(tx).Rival(t)                          // before it is told to run
//	err = copies.Apply(tx, change)                               // the steps of saving, loading and removing a volume
//
// The records are objects of the kind LocalVolume. A cluster whose format lacks that kind has none, and knows only the homes of its slots.
package copies

import (
	"crypto/sha256"
	"fmt"
	"math/big"
	"slices"

	"holdfast/api"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

const (
	// MaxRecords is the number of records at which tasks wait that need another one. To drop a record could start a task without its data.
	MaxRecords = 100_000
	// maxWriters is how many slots a record names. The others find it as any slot does.
	maxWriters = 16
)

// Use is a local volume of a slot.
type Use struct {
	Name      string // with the slot's values in place of templates
	Writes    bool
	IsPerSlot bool // no other slot has this name
}

// UsesOf returns the volumes that a task of a service must not start without.
func UsesOf(s *api.Service, t *api.Task) (uses []Use) {
	for _, m := range localdata.Kept(&s.Spec, &t.Spec) {
		u := Use{Name: validate.SourceIn(m, t, nil), Writes: !m.Readonly, IsPerSlot: task.IsPerSlot(m)}
		if i := slices.IndexFunc(uses, func(other Use) bool { return other.Name == u.Name }); i >= 0 {
			uses[i].Writes = uses[i].Writes || u.Writes
		} else {
			uses = append(uses, u)
		}
	}
	return uses
}

// TaskIn returns the task that a slot would get now, as far as its volumes go.
func TaskIn(s *api.Service, slot uint64) *api.Task {
	return &api.Task{ServiceID: s.ID, ServiceAnnotations: s.Spec.Annotations, Slot: slot, Spec: s.Spec.Task}
}

// WriterOf returns how records name a slot. A one-off command writes for the service whose settings it has.
func WriterOf(s *api.Service, slot uint64) api.LocalVolume_Writer {
	if servicelabel.IsOneOff(&s.Spec) {
		return api.LocalVolume_Writer{Service: s.Spec.Annotations.Labels[servicelabel.OneOff]}
	}
	return api.LocalVolume_Writer{Service: s.Spec.Annotations.Name, Slot: slot}
}

// AreRecorded reports whether the cluster's format has records.
func AreRecorded(tx store.ReadTx) bool {
	return store.FormatOf(tx) >= store.LocalVolumes.Describe().Since
}

// Get returns the record of a volume on a node, or nil.
func Get(tx store.ReadTx, nodeID, name string) *api.LocalVolume {
	return store.LocalVolumes.Get(tx, idOf(nodeID, name))
}

// idOf derives the ID of a record, since both a node and a name can have thousands of them.
func idOf(nodeID, name string) string {
	sum := sha256.Sum256([]byte(nodeID + "/" + name))
	return fmt.Sprintf("%025s", new(big.Int).SetBytes(sum[:16]).Text(36))
}

// Named returns the records of a volume on all nodes.
func Named(tx store.ReadTx, name string) []*api.LocalVolume {
	all, _ := store.LocalVolumes.FindAll(tx, store.ByName(name)) // every table has this index
	return slices.DeleteFunc(all, func(v *api.LocalVolume) bool { return v.Annotations.Name != name })
}

// On returns the records of a node.
func On(tx store.ReadTx, nodeID string) []*api.LocalVolume {
	all, _ := store.LocalVolumes.FindAll(tx, store.ByNodeID(nodeID)) // the table has this index
	return all
}

// Edit lets change edit the record of a volume at a place, which is created if necessary. It does nothing if the cluster keeps no records.
func Edit(tx *store.Tx, at *api.SlotHome, name string, change func(*api.LocalVolume)) (err error) {
	if !AreRecorded(tx) {
		return nil
	}

	old := Get(tx, at.NodeID, name)
	if old == nil {
		v := newRecord(at, name)
		change(v)
		_, err = store.LocalVolumes.Create(tx, v)
		return err
	}

	v := old.Copy()
	change(v)
	if !v.Equal(old) {
		_, err = store.LocalVolumes.Update(tx, v)
	}
	return err
}

func newRecord(at *api.SlotHome, name string) *api.LocalVolume {
	return &api.LocalVolume{ID: idOf(at.NodeID, name), Annotations: api.Annotations{Name: name}, NodeID: at.NodeID, Hostname: at.Hostname}
}

// PlaceOf returns a node in the form of a home.
func PlaceOf(n *api.Node) *api.SlotHome {
	return &api.SlotHome{NodeID: n.ID, Hostname: n.Description.GetHostname()}
}

// HasWriter reports whether a record names a slot.
func HasWriter(v *api.LocalVolume, w api.LocalVolume_Writer) bool {
	return slices.ContainsFunc(v.GetWriters(), func(other api.LocalVolume_Writer) bool { return other.Equal(&w) })
}

// IsUsed reports whether a record says more than that an engine has listed the volume. v may be nil.
func IsUsed(v *api.LocalVolume) bool {
	return v != nil && (!v.OnlyListed || len(v.Writers) > 0 || v.Earlier || v.Incomplete)
}

// AddWriter lets a record name a slot.
func AddWriter(v *api.LocalVolume, w api.LocalVolume_Writer) {
	if !HasWriter(v, w) {
		v.Writers = append(v.Writers[max(0, len(v.Writers)+1-maxWriters):], w)
	}
}

// Record records the volumes of a task on its node.
func Record(tx *store.Tx, s *api.Service, t *api.Task) error {
	uses := UsesOf(s, t)
	if len(uses) == 0 {
		return nil
	}
	n := store.Nodes.Get(tx, t.NodeID)
	if n == nil || servicelabel.IsEphemeral(n) {
		return nil
	}

	for _, u := range uses {
		err := Edit(tx, PlaceOf(n), u.Name, func(v *api.LocalVolume) {
			if u.Writes {
				AddWriter(v, WriterOf(s, t.Slot))
			}
			v.Image, v.OnlyListed = t.Spec.GetContainer().GetImage(), false
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// Lacks reports whether a node has no record of one of the volumes of a task. nodeID may be empty.
func Lacks(tx store.ReadTx, s *api.Service, t *api.Task, nodeID string) bool {
	return slices.ContainsFunc(UsesOf(s, t), func(u Use) bool { return store.LocalVolumes.Version(tx, idOf(nodeID, u.Name)) == 0 })
}

// IsFull reports whether the cluster may get no further records.
func IsFull(tx store.ReadTx) bool {
	return store.LocalVolumes.Tally(tx, oneClass{})[oneClass{}] >= MaxRecords
}

// oneClass lets a tally count all records. IsFull is asked for each task and each volume, so it must not go through the table.
type oneClass struct{}

// Class implements store.Classifier.
func (oneClass) Class(state.Object) any { return oneClass{} }
