package olderclient

import (
	"cmp"
	"slices"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/wire"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
)

// A caller that declares no format may send back a whole spec or object without some of its fields. The functions in this file put those
// back. If the caller has set one field of a group, it knows the whole group.

// KeepUnknownSettings gives a spec the stored settings that the caller cannot express. spec must be a shallow copy of the caller's.
func KeepUnknownSettings(tx *store.Tx, stored, spec *api.ServiceSpec) {
	if tx.CallerIsSwarmKit() {
		keepOwnServiceFields(stored, spec)
		return
	}
	if !tx.CallerIsUndeclared() || hasRolloutSettings(spec) {
		return
	}

	// Every client can express a label, so a setting that came from one follows that label.
	labels := stored.Annotations.Labels
	if n := stored.Update.GetCanary(); n > 0 && labels[servicelabel.Canary] == "" {
		servicelabel.OwnUpdate(spec).Canary = n
	}
	if d := stored.Update.GetPromoteAfter(); d != nil && labels[servicelabel.PromoteAfter] == "" {
		servicelabel.OwnUpdate(spec).PromoteAfter = d
	}
	if labels[servicelabel.RestartMaxDelay] == "" {
		spec.RestartMaxDelay = stored.RestartMaxDelay
	}
}

func hasRolloutSettings(s *api.ServiceSpec) bool {
	return s.GetUpdate().GetCanary() > 0 || s.GetUpdate().GetPromoteAfter() != nil || s.GetRestartMaxDelay() != nil
}

func hasRolloutState(s *api.Service) bool {
	u := s.UpdateStatus
	return s.RolledOut != nil || u.GetCanary() != nil || u.GetFirstStartedAt() != nil || u.GetRetrying() || u.GetProgress().GetStalled() ||
		slices.ContainsFunc(s.Homes, func(h *api.SlotHome) bool { return h.GetHostname() != "" }) ||
		slices.ContainsFunc(s.JobRuns, func(r *api.JobRun) bool { return len(r.GetSpecDigest()) > 0 })
}

// MendService corrects a whole service that a client has sent back. One that does not know the state of updates either drops its
// fields, or leaves paused_by_user set when it resumes an update.
func MendService(tx *store.Tx, old, s *api.Service) {
	if len(s.Homes) == 0 {
		s.Homes = old.Homes
	}
	if old.UpdateStatus.GetPausedByUser() && s.UpdateStatus != nil && !progress.IsPaused(s.UpdateStatus) {
		s.UpdateStatus = s.UpdateStatus.Copy()
		s.UpdateStatus.PausedByUser = false
	}
	if progress.IsDismissed(old.UpdateStatus) && progress.HasFailed(s.UpdateStatus) && tx.CallerIsUndeclared() {
		s.UpdateStatus = s.UpdateStatus.Copy()
		s.UpdateStatus.Dismissed = true
	}
	KeepUnknownSettings(tx, &old.Spec, &s.Spec)
	if !tx.CallerIsUndeclared() || hasRolloutState(s) {
		return
	}
	if s.PreviousSpec != nil && old.PreviousSpec != nil && s.PreviousSpecVersion.Equal(old.PreviousSpecVersion) {
		s.PreviousSpec = new(*s.PreviousSpec)
		KeepUnknownSettings(tx, old.PreviousSpec, s.PreviousSpec)
	}
	s.RolledOut = old.RolledOut
	if slices.EqualFunc(s.Homes, old.Homes, func(a, b *api.SlotHome) bool { return a.GetSlot() == b.Slot && a.GetNodeID() == b.NodeID }) {
		s.Homes = old.Homes
	}
	if len(s.JobRuns) == len(old.JobRuns) && servicespec.LastJobRun(s).GetOutcome() == servicespec.LastJobRun(old).GetOutcome() {
		s.JobRuns = old.JobRuns
	}
	if was := old.UpdateStatus; progress.IsUnfinished(was) && progress.IsUnfinished(s.UpdateStatus) {
		u := s.UpdateStatus.Copy()
		u.Canary, u.FirstStartedAt, u.Retrying = was.Canary, was.FirstStartedAt, was.Retrying
		s.UpdateStatus = u
	}
}

// KeptSlotState returns the state of a slot that a client has sent back, with the stored fields that the client does not know.
func KeptSlotState(tx *store.Tx, stored, sent *api.SlotState) *api.SlotState {
	if sent == nil || stored == nil || !tx.CallerIsUndeclared() {
		return cmp.Or(sent, stored)
	}
	kept := *sent
	kept.ServedBefore, kept.Interrupted = stored.ServedBefore, stored.Interrupted
	kept.MustStayUp, kept.Replaces, kept.HomeHostname = stored.MustStayUp, stored.Replaces, stored.HomeHostname
	return &kept
}

// KeptResourceFields returns a resource that a client has sent back, with the stored fields that the client does not know.
func KeptResourceFields(tx *store.Tx, stored, sent *api.Resource) *api.Resource {
	if !tx.CallerIsUndeclared() {
		return sent
	}

	kept := *sent
	kept.Owner, kept.DeletedAt = cmp.Or(sent.Owner, stored.Owner), cmp.Or(sent.DeletedAt, stored.DeletedAt)
	if len(sent.Finalizers) == 0 {
		kept.Finalizers = stored.Finalizers
	}
	kept.SessionID = cmp.Or(sent.SessionID, stored.SessionID)
	kept.Status, kept.TTL = cmp.Or(sent.Status, stored.Status), cmp.Or(sent.TTL, stored.TTL)
	return &kept
}

// KeptExtensionFields is like KeptResourceFields, for an extension.
func KeptExtensionFields(tx *store.Tx, stored, sent *api.Extension) *api.Extension {
	kept := *sent
	if tx.CallerIsUndeclared() {
		kept.MaxVersions, kept.Schema = stored.MaxVersions, cmp.Or(sent.Schema, stored.Schema)
	}
	if tx.CallerIsBehind() && len(sent.IndexedLabels) == 0 {
		kept.IndexedLabels = stored.IndexedLabels
	}
	return &kept
}

// CheckOwnership refuses a change of the owner or the finalizers by a client that does not know them. Its protobuf library may have copied
// them from another resource, as unknown fields. stored is nil for a new resource, and kept is the result of KeptResourceFields otherwise.
func CheckOwnership(tx *store.Tx, stored, kept *api.Resource) error {
	isSame := kept.Owner == stored.GetOwner() && slices.Equal(kept.Finalizers, stored.GetFinalizers())
	isStale := stored != nil && stored.Meta.Version.Index != kept.Meta.Version.Index // the store refuses that with a better error
	if isSame || isStale || !tx.CallerIsUndeclared() {
		return nil
	}
	return errkind.New(errkind.Refused, "only a client that declares its cluster format can set an owner or finalizers").
		On(store.Resources.Noun(), kept.Annotations.Name).WithHint("send the header %s: %d", wire.Format, clusterformat.Oldest)
}
