package store

import (
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/wire/clusterformat"
	"holdfast/internal/wire/protofield"
	"holdfast/manager/state"
)

// Format is the newest format of log entries and snapshots that this build can read and write. All changes that the last release
// could not apply or keep, such as a new kind of object or a new stored field, belong to the format after that release's.
//
// The format in use is a field of the Cluster object. The leader raises it once all members can read the next one.
// Until then, everything that needs the next format is refused: see Tx.Needs.
const Format = clusterformat.Newest

// FormatOf returns the cluster's format in a view. A store without a cluster object has no other managers to wait for.
func FormatOf(tx ReadTx) uint32 {
	c := ClusterOf(tx)
	if c == nil {
		return Format
	}
	return max(1, c.Format)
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

// PrecedeUpgrade lets the transaction be committed even while the cluster waits for an upgrade. Only the upgrade itself may call it, and
// what has to happen first, such as a change of the members.
func (tx *Tx) PrecedeUpgrade() { tx.request.PrecedesUpgrade = true }

// CallerIsUndeclared reports whether the caller has declared no cluster format, and so may not know all of Holdfast's fields.
func (tx *Tx) CallerIsUndeclared() bool { return tx.request.IsUndeclared }

// CallerIsBehind reports whether the caller may not know the fields of the newest cluster format.
func (tx *Tx) CallerIsBehind() bool { return tx.request.IsBehind }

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
