// Package migrate converts state in log format 1 to a store of the current format. It does no I/O.
//
//	s, notes, err := migrate.Convert(old, exported, time.Now())
//
// Objects keep their IDs, revisions and times. Whatever cannot be carried over as it was gets a note for the operator.
package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/upgrade/format1"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// conversion changes the old state in place.
type conversion struct {
	old   *format1.State
	now   time.Time
	notes []string
}

func (c *conversion) notef(format string, args ...any) {
	c.notes = append(c.notes, fmt.Sprintf(format, args...))
}

// Convert returns a store with the objects, versions and releases of old, which it changes. exported are releases that were kept outside
// of the state directory. The cluster gets a CA and new join tokens.
func Convert(old *format1.State, exported []*format1.Release, now time.Time) (_ *store.MemoryStore, notes []string, err error) {
	cluster, ok := old.Objects[format1.Key{Kind: holdfast.Kind_KIND_CLUSTER, ID: old.ClusterID}].(*api.Cluster)
	if self, member := old.Peers[old.RaftID]; !ok || !member || self.Learner {
		return nil, nil, errkind.New(errkind.Refused, "manager %s has not joined its cluster completely, or was removed", old.NodeID).
			WithHint("its state may be out of date; migrate the directory of another manager")
	}
	c := &conversion{old: old, now: now}
	c.noteEndOfLog()
	if err := c.completeCluster(cluster); err != nil {
		return nil, nil, err
	}
	if err := c.convertReleases(exported); err != nil {
		return nil, nil, err
	}
	old.UpgradeRecords()
	versions := c.versions()
	c.makeRoom(&cluster.Spec.History)
	objects := format1.All[state.Object](old)
	s, err := store.Seed(old.ClusterID, old.Revision, store.Time(old.At), objects, versions)
	if err != nil {
		return nil, nil, err
	}
	c.noteInvalid(s.Root(), objects)
	return s, c.notes, nil
}

func (c *conversion) noteEndOfLog() {
	if c.old.Torn > 0 {
		c.notef("The log ends with %d bytes of an interrupted write, which this manager never acknowledged. They are left out.", c.old.Torn)
	}
	if c.old.Unconfirmed > 0 {
		c.notef("This manager did not know whether the revisions after %d were committed. They are kept.", c.old.Revision-c.old.Unconfirmed)
	}
}

// completeCluster adds what a cluster of format 1 did not have. Controllers stay off: they would take over the tasks of the
// operator's own controller.
func (c *conversion) completeCluster(cluster *api.Cluster) (err error) {
	if cluster.RootCA, err = certificates.NewAuthority(c.now); err != nil {
		return err
	}
	cluster.Format = store.Format
	spec, defaults := &cluster.Spec, rules.DefaultClusterSpec()
	spec.Dispatcher.HeartbeatPeriod = cmp.Or(spec.Dispatcher.HeartbeatPeriod, defaults.Dispatcher.HeartbeatPeriod)
	spec.CAConfig.NodeCertExpiry = cmp.Or(spec.CAConfig.NodeCertExpiry, defaults.CAConfig.NodeCertExpiry)
	if spec.Orchestration.TaskHistoryRetentionLimit == 0 {
		spec.Orchestration.TaskHistoryRetentionLimit = defaults.Orchestration.TaskHistoryRetentionLimit
	}
	return clusterkeys.RenewEngineKeys(cluster, c.now)
}

// noteInvalid names the objects that today's validation refuses. It names only the field, since a message may quote a password.
func (c *conversion) noteInvalid(tx store.ReadTx, objects []state.Object) {
	for _, o := range objects {
		if e, invalid := errors.AsType[*errkind.Error](rules.CheckStored(tx, o)); invalid {
			c.notef("The %s %s is kept, but its %s is no longer valid. Its next update must correct that.",
				store.KindOf(o).Noun, o.Annotated().Name, cmp.Or(e.Field, "spec"))
		}
	}
}
