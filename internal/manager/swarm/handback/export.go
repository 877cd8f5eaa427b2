package handback

import (
	"strings"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/swarm/follow"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// export returns a state as SwarmKit's managers need it.
func export(tx store.ReadTx) *api.StoreSnapshot {
	s := &api.StoreSnapshot{}
	doomed := findDoomedTrees(tx)
	for _, t := range store.Tables() {
		for o := range t.After(tx, "") {
			o = t.Describe().Copy(o)
			switch o := o.(type) {
			case *api.Cluster:
				key := clusterkeys.KeyInForce(o)
				o.UnlockKeys, o.Spec.EncryptionConfig.AutoLockManagers = nil, key != nil
				if key != nil {
					o.UnlockKeys = []*api.EncryptionKey{{Subsystem: string(ca.Manager), Key: key}}
				}
			case *api.Node:
				if !kinds.IsWorker(o) {
					continue
				}
				o.Status.Message = withoutAdvice(o.Status.Message, "")
			case *api.Resource:
				if kinds.Expires(o) || doomed.has(o) { // SwarmKit would never remove it
					continue
				}
			case *api.Service:
				if u := o.UpdateStatus; progress.IsHeld(u) {
					u.Message = "update paused"
				}
				o.Meta.Version.Index = max(o.Meta.Version.Index, newestSpecVersion(tx, o)+1)
				usePresentNames(tx, &o.Spec.Task)
				if o.PreviousSpec != nil {
					usePresentNames(tx, &o.PreviousSpec.Task)
				}
			case *api.Task:
				exportTask(o, store.Services.Get(tx, o.ServiceID))
				usePresentNames(tx, &o.Spec) // or the next scaling would replace it
			case *api.Volume:
				exportVolume(tx, o)
			}
			m := o.GetMeta()
			m.SwarmVersion = &m.Version
			o.SetMeta(m)
			follow.Export(s, o)
		}
	}
	return s
}

// usePresentNames lets a spec refer to its secrets and configs by the names that they have now. SwarmKit refuses every update of a service
// that has the name of a replaced one.
func usePresentNames(tx store.ReadTx, spec *api.TaskSpec) {
	for _, ref := range spec.GetContainer().GetSecrets() {
		if s := store.Secrets.Get(tx, ref.GetSecretID()); s != nil {
			ref.SecretName = s.Spec.Annotations.Name
		}
	}
	for _, ref := range spec.GetContainer().GetConfigs() {
		if c := store.Configs.Get(tx, ref.GetConfigID()); c != nil {
			ref.ConfigName = c.Spec.Annotations.Name
		}
	}
}

// withoutAdvice returns a message, or another one if it names a command of ctl, which is of no use in a Docker swarm.
func withoutAdvice(message, instead string) string {
	if strings.Contains(message, " ctl ") {
		return instead
	}
	return message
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
	if task.AwaitsVolumes(t) && task.Live(t) { // SwarmKit attaches volumes only for the tasks that it places itself
		t.Status.State, t.Status.Message, t.Status.Err, t.Volumes = api.TaskState_PENDING, "pending task scheduling", "", nil
		if t.Slot != 0 {
			t.NodeID, t.AssignedGenericResources = "", nil
		}
	}
	if t.Status.State <= api.TaskState_ASSIGNED { // the later messages are the engine's
		t.Status.Message, t.Status.Err = withoutAdvice(t.Status.Message, "pending task scheduling"), withoutAdvice(t.Status.Err, "")
	}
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

// exportVolume changes a volume. SwarmKit finds its driver only by the name with the tag, and its secrets only by their IDs.
func exportVolume(tx store.ReadTx, v *api.Volume) {
	if v.Spec.Driver != nil {
		v.Spec.Driver.Name = clustervolume.PluginName(v.Spec.Driver.Name)
	}
	for _, ref := range v.Spec.Secrets {
		if s := rules.VolumeSecret(tx, ref); s != nil {
			ref.Secret = s.ID
		}
	}
}
