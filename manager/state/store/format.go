package store

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/encoding/clusterformat"
	"holdfast/internal/encoding/protofield"
	"holdfast/manager/state"
)

// Format is the newest format of log entries and snapshots that this build can read and write. All changes that the last release
// could not apply or keep, such as a new kind of object or a new stored field, belong to the format after that release's.
//
// The format in use is a field of the Cluster object. The leader raises it once all members can read the next one.
// Until then, everything that needs the next format is refused: see Tx.Needs.
const Format = clusterformat.Newest

// FormatSlots is the format that adds the stored state of slots, rolling updates and drains, and SwarmKit's desired states for jobs and for
// tasks that have ended for good. A leader that knows only format 1 would let that state go stale, and run such tasks again. It also
// adds the index of tasks by endpoint.
const FormatSlots = 2

// FormatCanaries is the format that adds canaries, the spec that was rolled out before an update, the state of resumed updates, more state
// of slots with volumes, and the limit of the restart delay.
const FormatCanaries = 3

// FormatResources is the format that adds the status, the time to live and the longer names of resources, and gives each kind its own
// limit for the size of versions.
const FormatResources = 3

// FormatSchemas is the format that adds the schemas of extensions.
const FormatSchemas = 5

// FormatExec is the format that adds the setting that turns exec off. Exec itself needs it too, so that it can always be turned off.
const FormatExec = 3

// FormatRoles is the format that stores whether an engine counts as a manager for the constraint node.role.
const FormatRoles = 3

// FormatOutcomes is the format that stores the outcomes of a service's versions.
const FormatOutcomes = 3

// FormatPlugins is the format from which the managers call secret drivers and attach cluster volumes. An earlier manager would not send
// such tasks to their engines.
const FormatPlugins = 3

// FormatLegacyDefaults is the format that records which services keep the defaults that they had in formats 1 and 2.
const FormatLegacyDefaults = 4

// FormatQuota is the format that limits the size of resources.
const FormatQuota = 4

// FormatTimeLeft is the format that replicates how much of a resource's time to live remains.
const FormatTimeLeft = 4

// FormatPromotions is the format that records which specs and releases were never promoted, failed canaries, rotations during a canary
// stage, what an automatic rollback waits for, and who has suspended a schedule.
const FormatPromotions = 4

// FormatScopes is the format whose managers all accept client certificates with a scope.
const FormatScopes = 4

// FormatLeftData is the format that records which slots have left their data, and keeps homes in releases.
const FormatLeftData = 4

// FormatVolumeRecords is the format that records the stale mounts of cluster volumes, and the nodes that their drivers refuse.
const FormatVolumeRecords = 4

// FormatEarlyExits is the format that records when exit code 0 is a failure of a new task.
const FormatEarlyExits = 5

// FormatDismissal is the format that records that a failed update no longer concerns Docker's clients.
const FormatDismissal = 5

// FormatPreparation is the format in which a stop-first update prepares a new task before it stops the old one.
const FormatPreparation = 5

// FormatUndo is the format in which a release records what it has changed.
const FormatUndo = 5

// FormatNamesakes is the format that records that a slot runs on a new node with the hostname of the node that had its data.
const FormatNamesakes = 5

// FormatInterruptions is the format that records which slots are down because of an update.
const FormatInterruptions = 6

// FormatVerdicts is the format in which a service records whether its present tasks have worked.
const FormatVerdicts = 6

// FormatSecretVariables is the format from which a variable may have the value of a secret. An earlier manager would not put the value in.
const FormatSecretVariables = 7

// FormatMaxVersions is the format from which an extension can limit the versions of its resources.
const FormatMaxVersions = 7

// FormatServedBefore is the format in which a slot that an update has stopped records how many slots served before that update.
const FormatServedBefore = 7

// FormatOf returns the cluster's format in a view.
func FormatOf(tx ReadTx) uint32 {
	return max(1, ClusterOf(tx).GetFormat()) // 1 if there is no cluster object
}

// Needs fails with errkind.Refused if the cluster's format is older than the given one, because some managers could not
// read the change yet. what names the things that need the format, in the plural.
func (tx *Tx) Needs(format uint32, what string) error {
	now := FormatOf(tx)
	if format <= now {
		return nil
	}
	return clusterformat.Refusal(what, format, now)
}

// CallerKnows reports whether the caller can express the fields of a format.
func (tx *Tx) CallerKnows(format uint32) bool {
	return tx.request.KnownFormat == 0 || tx.request.KnownFormat >= format
}

// CallerIsSwarmKit reports whether the caller can express none of the fields that Holdfast has added to SwarmKit's messages.
func (tx *Tx) CallerIsSwarmKit() bool { return tx.request.FromSwarmKit }

// ClusterFormat returns the cluster's format at the last committed revision.
func (s *MemoryStore) ClusterFormat() uint32 { return s.root.Load().format }

// raisedFormat returns the new format if a change raises the cluster's format, or else 0.
func raisedFormat(c state.Change) uint32 {
	now, ok := c.New.(*api.Cluster)
	if !ok {
		return 0
	}
	if old, ok := c.Old.(*api.Cluster); ok && old.Format >= now.Format {
		return 0
	}
	return now.Format
}

// CheckFormat fails if this build cannot read a format.
func CheckFormat(format uint32) error {
	if format <= Format {
		return nil
	}
	return errkind.New(errkind.Refused, "the cluster uses format %d, but this managerd can read only formats up to %d", format, Format).
		WithHint("upgrade this manager to the version of the other managers, or a newer one")
}

// CheckEntry fails if a log entry raises the cluster's format to one that this build cannot read.
func CheckEntry(data []byte) error {
	_, err := openEntry(data)
	return err
}

// openEntry decodes an entry, and shares the memory of its data. It fails if this build cannot read the entry's format.
func openEntry(data []byte) (e holdfast.Entry, err error) {
	for f, err := range protofield.All(data) {
		switch {
		case f.Is(1, protowire.BytesType):
			e.Transactions = append(e.Transactions, f.Bytes)
		case f.Is(2, protowire.VarintType):
			e.Compact = f.Varint
		case f.Is(3, protowire.VarintType):
			e.Format = uint32(f.Varint) //nolint:gosec // as it was encoded
			if err := CheckFormat(e.Format); err != nil {
				return e, err
			}
		case f.Is(4, protowire.BytesType):
			e.Versions = &holdfast.VersionLimits{}
			err = e.Versions.Unmarshal(f.Bytes)
		case f.Is(5, protowire.BytesType):
			e.TimesLeft = append(e.TimesLeft, holdfast.TimeLeft{})
			err = e.TimesLeft[len(e.TimesLeft)-1].Unmarshal(f.Bytes)
		}
		if err != nil {
			return e, fmt.Errorf("decode entry: %w", err)
		}
	}
	return e, nil
}

// CheckSnapshot fails if this build cannot read a snapshot's format. header is the snapshot's first record.
func CheckSnapshot(header []byte) error {
	h := &holdfast.SnapshotHeader{}
	if err := h.Unmarshal(header); err != nil {
		return fmt.Errorf("decode header of snapshot: %w", err)
	}
	return CheckFormat(h.Format)
}
