package handback

import (
	"holdfast/api"
	"holdfast/ca"
	"holdfast/internal/kinds"
	"holdfast/internal/task"
	"holdfast/manager/follow"
	"holdfast/manager/rules"
	"holdfast/manager/state/store"
)

// export returns a state as SwarmKit's managers need it.
func export(tx store.ReadTx) *api.StoreSnapshot {
	s := &api.StoreSnapshot{}
	for _, t := range store.Tables() {
		for o := range t.After(tx, "") {
			o = t.Describe().Copy(o)
			switch o := o.(type) {
			case *api.Cluster:
				key := rules.KeyInForce(o)
				if o.UnlockKeys, o.Spec.EncryptionConfig.AutoLockManagers = nil, key != nil; key != nil {
					o.UnlockKeys = []*api.EncryptionKey{{Subsystem: string(ca.Manager), Key: key}}
				}
			case *api.Node:
				if !kinds.IsWorker(o) {
					continue
				}
			case *api.Service:
				o.Meta.Version.Index = max(o.Meta.Version.Index, newestSpecVersion(tx, o)+1)
			case *api.Task:
				exportTask(o, store.Services.Get(tx, o.ServiceID))
			}
			m := o.GetMeta()
			m.SwarmVersion = &m.Version
			o.SetMeta(m)
			follow.Export(s, o)
		}
	}
	return s
}

// newestSpecVersion returns the highest spec version of a service and its tasks. SwarmKit uses the version of the service as the spec
// version of the next update, and does not replace a task that has this spec version already.
func newestSpecVersion(tx store.ReadTx, s *api.Service) uint64 {
	newest := max(s.SpecVersion.GetIndex(), s.PreviousSpecVersion.GetIndex())
	tasks, _ := store.Tasks.FindAll(tx, store.ByServiceID(s.ID)) // the table has this index
	for _, t := range tasks {
		newest = max(newest, t.SpecVersion.GetIndex())
	}
	return newest
}

// exportTask changes a task. s may be nil.
func exportTask(t *api.Task, s *api.Service) {
	if s == nil {
		return
	}
	if s.Spec.GetReplicatedJob() != nil && t.Slot > 0 {
		t.Slot-- // SwarmKit counts those of jobs from 0
	}
	if task.UpToDate(s, t) { // SwarmKit would replace it for differences that mean nothing
		t.SpecVersion = s.SpecVersion
	}
}
