package metrics

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sys/unix"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/rules/quota"
	"holdfast/internal/model/clusterstate"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// patience is how long the raft node may take to answer. It answers between two steps, which take milliseconds.
const patience = 2 * time.Second

// view is what the metrics are read from, at one moment.
type view struct {
	tx      store.ReadTx
	cluster *api.Cluster // nil before the first manager has created it
	store   store.Status
	node    raft.Status
	log     storage.Metrics
	space   raft.Space
	until   time.Time      // when this manager's certificate expires
	backup  *time.Time     // when the last good backup was made; nil if this manager makes none
	failing *bool          // whether backups fail; nil if this manager makes none
	disk    *unix.Statfs_t // of the state folder; nil if the system does not say

	clock   *holdfast.ClockState // may be nil
	objects inventory
	users   []UserCertificate

	streams, watchers     int64
	wantedTasks, maxTasks uint64
}

// emit adds a value. The labels are those of the family, in order.
type emit func(value float64, labels ...string)

// family is a metric, with all values of its labels.
type family struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	read func(v *view, emit emit)
}

func gauge(name, help string, read func(*view, emit), labels ...string) family {
	return family{prometheus.NewDesc(name, help, labels, nil), prometheus.GaugeValue, read}
}

func counter(name, help string, read func(*view) float64) family {
	return family{prometheus.NewDesc(name, help, nil, nil), prometheus.CounterValue, func(v *view, emit emit) { emit(read(v)) }}
}

// one makes a family of a single value.
func one(read func(*view) float64) func(*view, emit) {
	return func(v *view, emit emit) { emit(read(v)) }
}

// objects returns the number of objects in a table.
func objects(t *store.AnyTable) func(*view, emit) {
	return one(func(v *view) float64 { return float64(t.Count(v.tx, "")) })
}

// disk returns a number of blocks in bytes.
func disk(blocks func(*unix.Statfs_t) uint64) func(*view, emit) {
	return func(v *view, emit emit) {
		if v.disk != nil {
			emit(float64(blocks(v.disk)) * float64(v.disk.Frsize))
		}
	}
}

// quotas returns a number for each resource quota.
func quotas(bytes func(*holdfast.QuotaUse) uint64) func(*view, emit) {
	return func(v *view, emit emit) {
		for _, q := range store.ResourceQuotas(v.tx) {
			emit(float64(bytes(q)), q.Kind)
		}
	}
}

// users returns a number for each user whose certificate is in use.
func users(number func(UserCertificate) float64) func(*view, emit) {
	return func(v *view, emit emit) {
		for _, c := range v.users {
			emit(number(c), c.User)
		}
	}
}

func truth(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

func families() []family {
	return slices.Concat(stateFamilies(), upkeepFamilies(), objectFamilies(), volumeFamilies(), deletionFamilies())
}

func stateFamilies() []family {
	return []family{
		gauge("swarm_manager_leader", "Whether this manager is the leader.", one(func(v *view) float64 { return truth(v.node.Leading) })),
		gauge("swarm_manager_nodes", "Number of nodes by state.", nodes, "state"),
		gauge("swarm_manager_tasks_total", "Number of tasks by state.", tasks, "state"),
		gauge("swarm_manager_services_total", "Number of services.", objects(store.Services.AnyTable)),
		gauge("swarm_manager_networks_total", "Number of networks.", objects(store.Networks.AnyTable)),
		gauge("swarm_manager_secrets_total", "Number of secrets.", objects(store.Secrets.AnyTable)),
		gauge("swarm_manager_configs_total", "Number of configs.", objects(store.Configs.AnyTable)),

		gauge("holdfast_has_leader", "Whether this manager knows a leader.", one(func(v *view) float64 { return truth(v.node.Leader != 0) })),
		counter("holdfast_raft_term", "Current Raft term. It increases with each election.",
			func(v *view) float64 { return float64(v.node.Term) }),
		counter("holdfast_raft_commit_index", "Index of the latest committed Raft log entry.",
			func(v *view) float64 { return float64(v.node.Commit) }),
		counter("holdfast_raft_applied_index", "Index of the latest Raft log entry that this manager has applied.",
			func(v *view) float64 { return float64(v.node.Applied) }),
		gauge("holdfast_member_lag_entries",
			"Number of committed entries that another manager has not yet written to disk. Reported only by the leader.", lags, "raft"),
		gauge("holdfast_member_reachable", "Whether the leader can reach another manager. Reported only by the leader.",
			reachable, "raft"),
		gauge("holdfast_behind", "Whether this manager cannot apply committed changes, and sends its clients to other managers.",
			one(func(v *view) float64 { return truth(v.node.Behind) })),
		gauge("holdfast_disk_stalled", "Whether a write to the Raft log is taking longer than an election timeout.",
			one(func(v *view) float64 { return truth(v.node.Stalled) })),
		counter("holdfast_disk_damage_total", "Number of times that this manager has found its Raft log or its snapshot damaged or missing.",
			func(v *view) float64 { return float64(v.node.Damages) }),
		gauge("holdfast_disk_free_bytes", "Free space on the file system of the state directory.",
			disk(func(d *unix.Statfs_t) uint64 { return d.Bavail })),
		gauge("holdfast_disk_needed_bytes", "Free space that this manager needs for its next snapshot, with a reserve for the Raft log.",
			one(func(v *view) float64 { return float64(v.space.Needed) })),
		gauge("holdfast_disk_short", "Whether this manager lacks the space that it needs.",
			one(func(v *view) float64 { return truth(v.space.IsShort()) })),
		gauge("holdfast_disk_size_bytes", "Size of the file system of the state directory.",
			disk(func(d *unix.Statfs_t) uint64 { return d.Blocks })),
		counter("holdfast_log_written_bytes_total", "Total bytes written to the Raft log.",
			func(v *view) float64 { return float64(v.log.Written) }),
		gauge("holdfast_log_bytes", "Size of the Raft log on disk.", one(func(v *view) float64 { return float64(v.log.Bytes) })),
		counter("holdfast_log_syncs_total", "Number of times that the Raft log was synced to disk.",
			func(v *view) float64 { return float64(v.log.Syncs) }),
		counter("holdfast_log_sync_seconds_total", "Total time spent syncing the Raft log to disk.",
			func(v *view) float64 { return v.log.SyncTime.Seconds() }),

		counter("holdfast_revision", "Latest revision that this manager has applied.",
			func(v *view) float64 { return float64(v.store.Revision) }),
		gauge("holdfast_history_revisions", "Number of revisions in the change log.",
			one(func(v *view) float64 { return float64(v.store.LogEntries) })),
		gauge("holdfast_history_bytes", "Size of the changes in the change log.",
			one(func(v *view) float64 { return float64(v.store.LogBytes) })),
		gauge("holdfast_versions_bytes", "Size of the earlier versions of specs.",
			one(func(v *view) float64 { return float64(v.store.VersionBytes) })),
		gauge("holdfast_watch_streams", "Number of open watch streams.", one(func(v *view) float64 { return float64(v.streams) })),
		gauge("holdfast_watchers", "Number of watchers that clients have created.",
			one(func(v *view) float64 { return float64(v.watchers) })),
		gauge("holdfast_writes_pending", "Number of writes waiting to be committed.",
			one(func(v *view) float64 { return float64(v.store.Pending) })),

		gauge("holdfast_clock_error_seconds",
			"Offset of this manager's clock from the majority of managers, or the size of its forward jump; 0 if the clock is trusted.",
			one(clockError)),

		gauge("holdfast_tasks_wanted", "Number of desired tasks of all services, as counted towards the task limit.",
			one(func(v *view) float64 { return float64(v.wantedTasks) })),
		gauge("holdfast_tasks_limit", "The cluster's task limit.", one(func(v *view) float64 { return float64(v.maxTasks) })),
		gauge("holdfast_resource_quota_used_bytes", "Size of the resources that count towards a quota. The kind is empty for the total.",
			quotas((*holdfast.QuotaUse).GetUsedBytes), "kind"),
		gauge("holdfast_resource_quota_bytes", "A quota for resources. The kind is empty for the total.",
			quotas((*holdfast.QuotaUse).GetQuotaBytes), "kind"),
	}
}

// upkeepFamilies returns the metrics of backups and certificates.
func upkeepFamilies() []family {
	return []family{
		gauge("holdfast_backup_timestamp_seconds", "Time of this manager's last successful backup, or 0.", func(v *view, emit emit) {
			switch {
			case v.backup == nil:
			case v.backup.IsZero():
				emit(0)
			default:
				emit(float64(v.backup.Unix()))
			}
		}),
		gauge("holdfast_backup_failing", "Whether this manager's scheduled backups are failing.", func(v *view, emit emit) {
			switch {
			case v.failing == nil:
			case *v.failing:
				emit(1)
			default:
				emit(0)
			}
		}),
		gauge("holdfast_certificate_expiry_timestamp_seconds", "When this manager's certificate expires.",
			func(v *view, emit emit) { expiry(v.until, emit) }),
		gauge("holdfast_user_certificate_expiry_timestamp_seconds",
			"When the certificate expires with which a user has called this manager within the last quarter of its lifetime.",
			users(func(c UserCertificate) float64 { return float64(c.Life.Until.Unix()) }), "user"),
		gauge("holdfast_user_certificate_lifetime_seconds", "For how long a user's certificate in use was issued.",
			users(func(c UserCertificate) float64 { return c.Life.Until.Sub(c.Life.From).Seconds() }), "user"),
		gauge("holdfast_user_certificate_used_timestamp_seconds", "When a user's certificate in use was last shown to this manager.",
			users(func(c UserCertificate) float64 { return float64(c.UsedAt.Unix()) }), "user"),
		gauge("holdfast_unlock_key_pending", "1 while nobody has retrieved the newest unlock key, and otherwise 0.", func(v *view, emit emit) {
			if clusterstate.PendingKeyOf(v.cluster) != clusterstate.NoKeyPending {
				emit(1)
			} else {
				emit(0)
			}
		}),
		gauge("holdfast_authority_expiry_timestamp_seconds", "When the cluster's root CA certificate expires.", func(v *view, emit emit) {
			if v.cluster == nil {
				return
			}
			if until, err := ca.Expiry(v.cluster.RootCA.CACert); err == nil {
				expiry(until, emit)
			}
		}),
	}
}

func clockError(v *view) float64 {
	if !v.clock.GetDistrusted() {
		return 0
	}
	return float64(cmp.Or(v.clock.Difference, v.clock.Step).GetSeconds())
}

func expiry(at time.Time, emit emit) {
	if !at.IsZero() {
		emit(float64(at.Unix()))
	}
}

func nodes(v *view, emit emit) {
	counts := map[api.NodeStatus_State]int{}
	all, err := store.Nodes.Find(v.tx, store.All())
	if err != nil { // impossible: every table can be listed
		return
	}
	for n := range all {
		counts[n.Status.State]++
	}
	for state, name := range api.NodeStatus_State_name {
		emit(float64(counts[api.NodeStatus_State(state)]), strings.ToLower(name))
	}
}

func tasks(v *view, emit emit) {
	for state, name := range api.TaskState_name {
		n, err := store.Tasks.CountBy(v.tx, store.ByTaskState(api.TaskState(state)))
		if err != nil { // impossible: tasks have an index for that
			return
		}
		emit(float64(n), strings.ToLower(name))
	}
}

func lags(v *view, emit emit) {
	if !v.node.Leading {
		return
	}
	for _, f := range v.node.Followers {
		if f.RaftID != v.node.RaftID {
			emit(float64(v.node.Commit-min(v.node.Commit, f.Match)), strconv.FormatUint(f.RaftID, 10))
		}
	}
}

func reachable(v *view, emit emit) {
	if !v.node.Leading {
		return
	}
	for _, f := range v.node.Followers {
		if f.RaftID != v.node.RaftID {
			emit(truth(f.Reachable), strconv.FormatUint(f.RaftID, 10))
		}
	}
}

// collector implements prometheus.Collector.
type collector struct {
	from     Sources
	families []family
}

func newCollector(s Sources) *collector { return &collector{s, families()} }

// Describe implements prometheus.Collector.
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	for _, f := range c.families {
		to <- f.desc
	}
}

// Collect implements prometheus.Collector. If the raft node does not answer, the error takes the place of its metrics.
func (c *collector) Collect(to chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	v := &view{tx: c.from.Store.Root(), store: c.from.Store.Status(), log: c.from.Node.Log(), until: c.from.Certificate().Until}
	v.cluster = store.Clusters.Get(v.tx, c.from.ClusterID)
	if c.from.LastBackup != nil {
		v.backup = new(c.from.LastBackup())
	}
	if c.from.ClockState != nil {
		v.clock = c.from.ClockState()
	}
	if c.from.Users != nil {
		v.users = c.from.Users()
	}
	if c.from.BackupError != nil {
		v.failing = new(c.from.BackupError() != "")
	}
	if c.from.Space != nil {
		v.space = c.from.Space()
	}
	v.streams, v.watchers = c.from.Watches()
	v.wantedTasks, v.maxTasks = quota.Use(v.tx)
	if d := new(unix.Statfs_t); unix.Statfs(c.from.StateDir, d) == nil { // an error would cost all other metrics, just when the disk fails
		v.disk = d
	}
	var err error
	if v.node, err = c.from.Node.Status(ctx); err != nil {
		to <- prometheus.NewInvalidMetric(c.families[0].desc, err)
		return
	}
	if v.node.Leading { // if all managers reported the objects, each series would exist several times
		if v.objects, err = takeInventory(v.tx, c.from.Clock()); err != nil {
			to <- prometheus.NewInvalidMetric(c.families[0].desc, err)
			return
		}
	}
	for _, f := range c.families {
		f.read(v, func(value float64, labels ...string) {
			to <- prometheus.MustNewConstMetric(f.desc, f.kind, value, labels...)
		})
	}
}
