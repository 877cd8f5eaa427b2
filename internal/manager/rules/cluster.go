package rules

import (
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/rules/olderclient"
	"holdfast/internal/manager/rules/validate"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
)

const (
	// minCertExpiry is the shortest lifetime of a node's certificate.
	minCertExpiry = time.Hour
	// maxRaftEntries is the maximum for the number of raft log entries between two snapshots, and for the number kept
	// before a snapshot.
	maxRaftEntries = 10_000_000
	// The highest limits for the history are half of the store's own, so that the leader compacts the log as the
	// cluster's settings say, and not the store.
	maxHistoryRevisions = 100_000
	maxHistoryBytes     = 256 << 20
	maxVersions         = 10_000
	maxVersionBytes     = 1 << 30
)

// DefaultClusterSpec returns the spec of a new cluster. It has the same defaults as SwarmKit.
func DefaultClusterSpec() api.ClusterSpec {
	return api.ClusterSpec{
		Annotations:   api.Annotations{Name: kinds.ClusterName},
		Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: 5},
		Dispatcher:    api.DispatcherConfig{HeartbeatPeriod: types.DurationProto(5 * time.Second)},
		CAConfig:      api.CAConfig{NodeCertExpiry: types.DurationProto(certificates.DefaultCertExpiry)},
		Raft: api.RaftConfig{
			SnapshotInterval: raft.DefaultSnapshotInterval, LogEntriesForSlowFollowers: raft.DefaultKeepEntries,
			HeartbeatTick: 1, ElectionTick: raft.DefaultElectionTicks,
		},
	}
}

// Follows returns the ID of the Docker swarm that the cluster follows, or "" if it follows none.
func Follows(tx store.ReadTx) string {
	clusters, err := store.Clusters.FindAll(tx, store.All())
	if err != nil || len(clusters) == 0 {
		return ""
	}
	return clusters[0].Follows
}

// UpdateCluster replaces the spec of the cluster, which must not have changed since version, and generates the join
// tokens that rotation asks for. rotation may be nil.
func UpdateCluster(
	tx *store.Tx, id string, version *api.Version, spec *api.ClusterSpec, rotation *api.KeyRotation,
) (*api.Cluster, error) {
	old, err := typed[*api.Cluster](forUpdate(tx, store.Clusters.AnyTable, id, version))
	if err != nil {
		return nil, err
	}
	noun, name := store.Clusters.Noun(), old.Spec.Annotations.Name
	if spec == nil {
		return nil, errcode.Empty.At("spec").On(noun, name)
	}
	if tx.CallerIsSwarmKit() {
		spec = new(*spec)
		olderclient.KeepOwnClusterFields(&old.Spec, spec)
	}
	if tx.CallerIsUndeclared() { // it must not turn exec on, or lift the quota, by dropping the field
		spec = new(*spec)
		olderclient.Keep(&spec.DisableExec, old.Spec.DisableExec)
		olderclient.Keep(&spec.ResourceQuota, old.Spec.ResourceQuota)
	}
	if err := checkClusterSpec(spec); err != nil {
		return nil, errkind.Naming(err, noun, name)
	}
	if err := checkNewSettings(tx, &old.Spec, spec); err != nil {
		return nil, errkind.Naming(err, noun, name)
	}
	c := *old
	c.Spec = *spec
	if err := rotate(&c, rotation); err != nil {
		return nil, errkind.Naming(err, noun, name)
	}
	if err := clusterkeys.SetAutoLock(tx, &c, old.Spec.EncryptionConfig.AutoLockManagers, rotation.GetManagerUnlockKey()); err != nil {
		return nil, errkind.Naming(err, noun, name)
	}
	// Clients that send only a part of the settings have 0 here.
	c.Spec.CAConfig.ForceRotate = max(spec.CAConfig.ForceRotate, c.RootCA.LastForcedRotation)
	if c.Spec.CAConfig.ForceRotate > c.RootCA.LastForcedRotation {
		if err := certificates.BeginRotation(tx, &c); err != nil {
			return nil, errkind.Naming(err, noun, name)
		}
	}
	if rotation.GetForceRootRotation() {
		if err := certificates.ForceRotation(&c); err != nil {
			return nil, errkind.Naming(err, noun, name)
		}
	}
	updated, err := store.Clusters.Update(tx, &c)
	if err == nil && c.Spec.Controllers && !old.Spec.Controllers {
		err = CreateDefaultNetworks(tx)
	}
	return updated, err
}

// CheckAddressPools checks the subnets from which a new cluster's networks get theirs.
func CheckAddressPools(c *api.Cluster) error {
	const smallest = 29 // a subnet with 6 addresses
	for _, text := range c.DefaultAddressPool {
		pool, err := netip.ParsePrefix(text)
		if err != nil || !pool.Addr().Is4() {
			return errkind.Field("--default-addr-pool", "%q is not an IPv4 subnet", text).WithHint("use a form such as 10.20.0.0/16")
		}
		if size := int(c.SubnetSize); size != 0 && (size < pool.Bits() || size > smallest) {
			return errkind.Field("--default-addr-pool-mask-length", "is %d, must be from %d to %d for the pool %s", size, pool.Bits(), smallest, pool)
		}
	}
	return nil
}

// CheckDataPathPort checks the UDP port for VXLAN. 0 is the default.
func CheckDataPathPort(c *api.Cluster) error {
	const lowest, highest = 1024, 49151 // what engines accept
	if port := c.VXLANUDPPort; port != 0 && (port < lowest || port > highest) {
		return errkind.Field("--data-path-port", "is %d, must be from %d to %d", port, lowest, highest)
	}
	return nil
}

// rotate generates new join tokens. It keeps the first part of a token, the digest, which identifies the cluster.
func rotate(c *api.Cluster, r *api.KeyRotation) error {
	tokens := &c.RootCA.JoinTokens
	for _, t := range []struct {
		asked bool
		token *string
		field string
	}{
		{r.GetWorkerJoinToken(), &tokens.Worker, "rotation.worker_join_token"},
		{r.GetManagerJoinToken(), &tokens.Manager, "rotation.manager_join_token"},
	} {
		if !t.asked {
			continue
		}
		next, ok := ca.RenewToken(*t.token)
		if !ok {
			e := errkind.New(errkind.Refused, "the cluster has no such join token")
			e.Field = t.field
			return e
		}
		*t.token = next
	}
	return nil
}

func checkClusterSpec(s *api.ClusterSpec) error {
	if s.Annotations.Name != kinds.ClusterName {
		return errcode.WrongClusterName.At("spec.annotations.name", kinds.ClusterName, s.Annotations.Name)
	}
	return validate.First(
		func() error { return validate.Labels("spec.annotations", &s.Annotations) },
		func() error { return checkAcceptance("spec.acceptance_policy", &s.AcceptancePolicy) },
		func() error {
			return validate.Duration("spec.dispatcher.heartbeat_period", s.Dispatcher.HeartbeatPeriod)
		},
		func() error { return checkRaft("spec.raft", &s.Raft) },
		func() error { return checkHistory("spec.history", &s.History) },
		func() error { return checkResourceQuota("spec.resource_quota", s.ResourceQuota) },
		func() error { return checkCA("spec.ca_config", &s.CAConfig) },
	)
}

// checkNewSettings refuses settings that the managers cannot honour. Those that are stored pass, so that they block no other change.
func checkNewSettings(tx *store.Tx, old, next *api.ClusterSpec) error {
	for i, external := range next.CAConfig.ExternalCAs {
		if !slices.ContainsFunc(old.CAConfig.ExternalCAs, func(o *api.ExternalCA) bool { return o.GetURL() == external.GetURL() }) {
			e := errkind.New(errkind.Refused, "an external CA is not supported").WithHint("the managers sign all certificates themselves")
			e.Field = fmt.Sprintf("spec.ca_config.external_cas[%d]", i)
			return e
		}
	}
	return checkFormat(tx, next)
}

func checkAcceptance(at string, p *api.AcceptancePolicy) error {
	for i, policy := range p.Policies {
		at := fmt.Sprintf("%s.policies[%d]", at, i)
		if err := validate.Enum(at+".role", policy.GetRole(), api.NodeRole_name); err != nil {
			return err
		}
		if s := policy.GetSecret(); s != nil && !strings.EqualFold(s.Alg, "bcrypt") {
			return errcode.Unsupported.At(at+".secret.alg", s.Alg).WithHint("use bcrypt")
		}
	}
	return nil
}

// checkRaft checks a cluster's settings for raft.
func checkRaft(at string, r *api.RaftConfig) error {
	switch {
	case r.SnapshotInterval > maxRaftEntries:
		return errkind.Field(at+".snapshot_interval", "is %d, must be at most %d", r.SnapshotInterval, maxRaftEntries)
	case r.LogEntriesForSlowFollowers > maxRaftEntries:
		return errkind.Field(at+".log_entries_for_slow_followers", "is %d, must be at most %d",
			r.LogEntriesForSlowFollowers, maxRaftEntries)
	}
	if r.ElectionTick != 0 && r.ElectionTick <= max(r.HeartbeatTick, 1) {
		return errkind.Field(at+".election_tick", "is %d, must be greater than heartbeat_tick", r.ElectionTick)
	}
	return nil
}

func checkHistory(at string, h *api.HistoryConfig) error {
	switch {
	case h.Revisions > maxHistoryRevisions:
		return errkind.Field(at+".revisions", "is %d, must be at most %d", h.Revisions, maxHistoryRevisions)
	case h.Bytes > maxHistoryBytes:
		return errkind.Field(at+".bytes", "is %d, must be at most %d (%d MiB)", h.Bytes, maxHistoryBytes, maxHistoryBytes>>20)
	case h.Versions > maxVersions:
		return errkind.Field(at+".versions", "is %d, must be at most %d", h.Versions, maxVersions)
	case h.VersionBytes > maxVersionBytes:
		return errkind.Field(at+".version_bytes", "is %d, must be at most %d (%d MiB)", h.VersionBytes, maxVersionBytes, maxVersionBytes>>20)
	}
	return validate.First(
		func() error { return validate.Duration(at+".age", h.Age) },
		func() error { return validate.Duration(at+".recent", h.Recent) },
		func() error { return validate.Duration(at+".removed", h.Removed) },
	)
}

func checkResourceQuota(at string, q *api.ResourceQuota) error {
	for _, kind := range slices.Sorted(maps.Keys(q.GetKindBytes())) {
		if err := validate.DataName().Check(at+".kind_bytes", kind); err != nil {
			return err
		}
		if kind != strings.ToLower(kind) {
			return errkind.Field(at+".kind_bytes", "the kind %s must be written in lower case", kind)
		}
		if q.KindBytes[kind] == 0 {
			return errkind.Field(at+".kind_bytes", "the quota of the kind %s is 0", kind).WithHint("leave the kind out to give it no quota")
		}
	}
	return nil
}

func checkCA(at string, c *api.CAConfig) error {
	expiry, err := validate.ParseDuration(at+".node_cert_expiry", c.NodeCertExpiry)
	if err != nil {
		return err
	}
	if c.NodeCertExpiry != nil && expiry < minCertExpiry {
		return errcode.TooShort.At(at+".node_cert_expiry", expiry, minCertExpiry)
	}
	for i, ca := range c.ExternalCAs {
		at := fmt.Sprintf("%s.external_cas[%d]", at, i)
		if err := validate.Enum(at+".protocol", ca.GetProtocol(), api.ExternalCA_CAProtocol_name); err != nil {
			return err
		}
		if u, err := url.Parse(ca.GetURL()); err != nil || u.Scheme != "https" || u.Host == "" {
			return errkind.Field(at+".url", "%q is not an https URL", ca.GetURL())
		}
	}
	if len(c.SigningCACert) > 0 || len(c.SigningCAKey) > 0 {
		e := errkind.New(errkind.Refused, "supplying your own CA certificate or key is not supported").
			WithHint("to rotate the cluster's own root CA: ctl cluster ca --rotate")
		e.Field = at
		return e
	}
	return nil
}
