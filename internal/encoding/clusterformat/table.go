package clusterformat

import (
	"reflect"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// Newest is the newest cluster format that this build knows.
const Newest = 7

// all returns the table. It has the stored fields that an earlier format must not contain, and the fields of requests that set them. A
// field stands for all fields of the message in it.
func all() Fields {
	return slices.Concat(ofFormat7(), ofFormat6(), ofFormat5(), ofFormat4(), ofEarlierFormats())
}

func ofFormat7() Fields {
	return Fields{
		field[api.Resource](7, "Owner", "resources with an owner"),
		field[api.Resource](7, "Finalizers", "resources with finalizers"),
		field[api.Resource](7, "DeletedAt", "resources that are being deleted"),
		field[api.Extension](7, "MaxVersions", "limits for the versions of a kind"),
		field[api.SlotState](7, "ServedBefore", "the field slot_state.served_before"),
	}
}

func ofFormat6() Fields {
	return Fields{
		field[api.SlotState](6, "Interrupted", "the records of slots that an update has stopped"),
		field[api.Service](6, "Verdict", "verdicts"),
		field[api.VersionRecord](6, "Served", "verdicts"),
	}
}

func ofFormat5() Fields {
	const earlyExits = "the fields started_late and slot_state.must_stay_up"
	return Fields{
		field[api.Task](5, "StartedLate", earlyExits),
		field[api.SlotState](5, "MustStayUp", earlyExits),
		field[api.SlotState](5, "Replaces", "the field slot_state.replaces"),
		field[api.Release](5, "Undo", "the records of what releases have changed"),
		field[api.UpdateStatus](5, "Dismissed", "dismissed updates"),
		field[api.LeftData](5, "OnNamesake", "the records of slots on a new node with their home's hostname"),
		field[api.SlotHome](5, "PassedOver", "the records of slots that scaling has passed over"),
		field[api.UpdateVolumeRequest](5, "AssumeDetachedFrom", "overrides of a volume's detachment"),
		field[api.Extension](5, "Schema", "schemas"),
	}
}

func ofFormat4() Fields {
	const (
		legacy        = "the records of legacy defaults"
		promotions    = "the records of promotions"
		leftData      = "the records of data that slots have left"
		keptHomes     = "the homes in releases"
		scopes        = "certificates with a scope"
		volumeRecords = "the fields stale_mounts and refusals"
	)
	return Fields{
		field[api.Service](4, "LegacyDefaults", legacy),
		field[api.Cluster](4, "LegacyDefaultsUntil", legacy),
		field[api.UpdateServiceRequest](4, "ClearLegacyDefaults", legacy),
		field[api.Service](4, "CurrentDefaults", legacy),
		field[api.Cluster](4, "FirstHomeWinsUntil", legacy),
		field[api.Service](4, "LeftData", leftData),
		field[api.SlotState](4, "FormerHome", leftData),
		field[api.Release](4, "Homes", keptHomes),
		field[api.ServiceHomes](4, "Volumes", keptHomes),
		field[api.ServiceHomes](4, "Created", keptHomes),
		field[api.ServiceHomes](4, "Removed", keptHomes),
		field[api.Volume](4, "StaleMounts", volumeRecords),
		field[api.Volume](4, "Refusals", volumeRecords),
		field[api.NodeStatus](4, "Awaited", "the nodes that a takeover waits for"),
		field[api.Service](4, "PreviousSpecAborted", promotions),
		field[api.Service](4, "CanaryDroppedAt", promotions),
		field[api.Service](4, "FailedCanary", promotions),
		field[api.Service](4, "Rotations", promotions),
		field[api.JobRun](4, "DataDigest", promotions),
		field[api.VersionRecord](4, "NeverPromoted", promotions),
		field[api.VersionRecord](4, "Aborted", promotions),
		field[api.Release](4, "NeverPromoted", promotions),
		field[api.Release](4, "Aborted", promotions),
		field[api.Release](4, "Recorded", "the states of releases"),
		field[api.Release](4, "RollbackWait", "the states of releases"),
		field[api.Service](4, "SuspendedByDeployment", "the states of schedules"),
		field[api.TaskStatus](4, "Reason", "the reasons of tasks"),
		field[api.ClusterSpec](4, "ResourceQuota", "resource quotas"),
		field[api.Resource](4, "SessionID", "resources that belong to a session"),
		field[api.ClientCertificate](4, "Scope", scopes),
		field[holdfast.IssueScopedCertificateRequest](4, "Scope", scopes),
		field[api.UpdateNodeRequest](4, "ManagerEngineAddr", "changes of the address of a manager engine"),
	}
}

func ofEarlierFormats() Fields {
	const (
		canaries      = "canaries and limits of the restart delay"
		rolloutState  = "rolled_out and the newer fields of update_status, homes and job_runs"
		slotState     = "the newer fields of slot_state"
		resourceState = "resources with a status or a time to live"
		volumeState   = "the fields failure, publish_status.csi_node_id and publish_status.revision"
		drains        = "drains with a deadline or eviction"
		updateState   = "the fields homes, update_status.progress and update_status.paused_by_user"
		taskState     = "the fields assigned_at and slot_state"
	)
	return Fields{
		field[api.UpdateConfig](3, "Canary", canaries).withLabel("holdfast.canary"),
		field[api.UpdateConfig](3, "PromoteAfter", canaries).withLabel("holdfast.promote-after"),
		field[api.ServiceSpec](3, "RestartMaxDelay", canaries).withLabel("holdfast.restart-max-delay"),
		field[api.ClusterSpec](3, "DisableExec", "the settings of exec"),
		field[holdfast.DeployRequest](3, "Volumes", "the cluster volumes of a stack"),
		field[api.CreateSecretRequest](3, "Spec.Driver", "secret drivers"),
		field[api.Resource](3, "Status", resourceState),
		field[api.Resource](3, "TTL", resourceState),
		field[api.Service](3, "RolledOut", rolloutState),
		field[api.UpdateStatus](3, "Canary", rolloutState),
		field[api.UpdateStatus](3, "FirstStartedAt", rolloutState),
		field[api.UpdateStatus](3, "Retrying", rolloutState),
		field[api.UpdateProgress](3, "Stalled", rolloutState),
		field[api.SlotHome](3, "Hostname", rolloutState),
		field[api.JobRun](3, "SpecDigest", rolloutState),
		field[api.Service](3, "VersionRecords", "the outcomes of versions"),
		field[api.Task](3, "VolumeWait", "tasks with a volume_wait"),
		field[api.SlotState](3, "HomeHostname", slotState),
		field[api.SlotState](3, "LeftVolumeOn", slotState),
		field[api.SlotState](3, "DataUntried", slotState),
		field[api.SlotState](3, "LeavesHome", slotState),
		field[api.Volume](3, "Failure", volumeState),
		field[api.VolumePublishStatus](3, "CSINodeID", volumeState),
		field[api.VolumePublishStatus](3, "Revision", volumeState),
		field[api.Node](3, "ConstraintRole", "stored values of node.role"),
		field[api.Cluster](3, "TakeOver", "the records of takeovers"),

		field[api.ServiceSpec](2, "Sticky", "sticky services").withLabel("holdfast.sticky"),
		field[api.Drain](2, "Deadline", drains),
		field[api.Drain](2, "Evict", drains),
		field[api.OrchestrationConfig](2, "MaxTasks", "task limits"),
		field[api.KeyRotation](2, "ForceRootRotation", "forced rotations"),
		field[api.Service](2, "Homes", updateState),
		field[api.UpdateStatus](2, "Progress", updateState),
		field[api.UpdateStatus](2, "PausedByUser", updateState),
		field[api.Task](2, "AssignedAt", taskState),
		field[api.Task](2, "SlotState", taskState),
	}
}

func field[Message any](format uint32, name, what string) Field {
	return Field{Format: format, Message: reflect.TypeFor[Message](), Name: name, What: what}
}

func (f Field) withLabel(label string) Field {
	f.Label = label
	return f
}
