package convert

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"

	"github.com/moby/moby/api/types/swarm"

	"holdfast/api"
	"holdfast/errkind"
)

// What the allocator and the engines use if the cluster does not say it.
const (
	defaultPool         = "10.0.0.0/8"
	defaultSubnetSize   = 24
	defaultDataPathPort = 4789
)

// Swarm shows the cluster, with its join tokens but without keys.
func Swarm(c *api.Cluster) swarm.Swarm {
	pools := c.DefaultAddressPool
	if len(pools) == 0 {
		pools = []string{defaultPool}
	}
	return swarm.Swarm{
		ClusterInfo: swarm.ClusterInfo{
			ID: c.ID, Meta: showMeta(&c.Meta), Spec: showClusterSpec(&c.Spec),
			TLSInfo: showRoot(c.RootCA.CACert), RootRotationInProgress: c.RootCA.RootRotation != nil,
			DefaultAddrPool: showAddresses(pools, showPrefix), SubnetSize: cmp.Or(c.SubnetSize, defaultSubnetSize),
			DataPathPort: cmp.Or(c.VXLANUDPPort, defaultDataPathPort),
		},
		JoinTokens: swarm.JoinTokens{Worker: c.RootCA.JoinTokens.Worker, Manager: c.RootCA.JoinTokens.Manager},
	}
}

// showRoot describes a root certificate as the nodes do whose certificates it has signed.
func showRoot(root []byte) swarm.TLSInfo {
	out := swarm.TLSInfo{TrustRoot: string(root)}
	if block, _ := pem.Decode(root); block != nil {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			out.CertIssuerSubject, out.CertIssuerPublicKey = cert.RawSubject, cert.RawSubjectPublicKeyInfo
		}
	}
	return out
}

// ClusterSpec returns the stored spec with the settings of a JSON body. What is absent or null stays. Labels, external CAs and the log
// driver are replaced as a whole.
func ClusterSpec(body []byte, stored *api.ClusterSpec) (*api.ClusterSpec, error) {
	spec := stored.Copy()
	if len(bytes.TrimSpace(body)) == 0 {
		return spec, nil
	}
	shown := showClusterSpec(spec)
	asked, err := overlay(body, shown)
	if err != nil {
		return nil, err
	}
	var r reader
	base, sent := r.clusterSpec(&shown), r.clusterSpec(&asked)
	if r.err != nil {
		return nil, r.err
	}
	merge(spec, base, sent, Newest)
	return spec, nil
}

// overlay decodes a body over a spec.
func overlay(body []byte, old swarm.Spec) (swarm.Spec, error) {
	// The decoder would write into what these refer to.
	s := old
	s.Labels, s.CAConfig.ExternalCAs, s.TaskDefaults.LogDriver = nil, nil, nil
	s.Orchestration.TaskHistoryRetentionLimit, s.Raft.KeepOldSnapshots = nil, nil
	if err := json.Unmarshal(body, &s); err != nil {
		if wrong, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
			return s, errkind.Field(wrong.Field, "invalid JSON: cannot decode %s into type %s", wrong.Value, wrong.Type)
		}
		return s, errkind.New(errkind.Invalid, "invalid JSON: %v", err)
	}
	if s.Labels == nil {
		s.Labels = old.Labels
	}
	if s.CAConfig.ExternalCAs == nil {
		s.CAConfig.ExternalCAs = old.CAConfig.ExternalCAs
	}
	s.TaskDefaults.LogDriver = cmp.Or(s.TaskDefaults.LogDriver, old.TaskDefaults.LogDriver)
	s.Orchestration.TaskHistoryRetentionLimit = cmp.Or(s.Orchestration.TaskHistoryRetentionLimit, old.Orchestration.TaskHistoryRetentionLimit)
	s.Raft.KeepOldSnapshots = cmp.Or(s.Raft.KeepOldSnapshots, old.Raft.KeepOldSnapshots)
	// Some clients cannot leave these out, and their zeros are no settings.
	s.Name = cmp.Or(s.Name, old.Name)
	s.Raft.ElectionTick = cmp.Or(s.Raft.ElectionTick, old.Raft.ElectionTick)
	s.Raft.HeartbeatTick = cmp.Or(s.Raft.HeartbeatTick, old.Raft.HeartbeatTick)
	return s, nil
}

func showClusterSpec(s *api.ClusterSpec) swarm.Spec {
	return swarm.Spec{
		Annotations:   showAnnotations(s.Annotations),
		Orchestration: swarm.OrchestrationConfig{TaskHistoryRetentionLimit: new(s.Orchestration.TaskHistoryRetentionLimit)},
		Raft: swarm.RaftConfig{
			SnapshotInterval: s.Raft.SnapshotInterval, KeepOldSnapshots: new(s.Raft.KeepOldSnapshots),
			LogEntriesForSlowFollowers: s.Raft.LogEntriesForSlowFollowers,
			ElectionTick:               int(s.Raft.ElectionTick), HeartbeatTick: int(s.Raft.HeartbeatTick),
		},
		Dispatcher: swarm.DispatcherConfig{HeartbeatPeriod: showPeriod(s.Dispatcher.HeartbeatPeriod)},
		CAConfig: swarm.CAConfig{
			NodeCertExpiry: showPeriod(s.CAConfig.NodeCertExpiry), ForceRotate: s.CAConfig.ForceRotate,
			ExternalCAs: each(s.CAConfig.ExternalCAs, showExternalCA),
		},
		TaskDefaults:     swarm.TaskDefaults{LogDriver: showDriver(s.TaskDefaults.LogDriver)},
		EncryptionConfig: swarm.EncryptionConfig{AutoLockManagers: s.EncryptionConfig.AutoLockManagers},
	}
}

func (r *reader) clusterSpec(s *swarm.Spec) *api.ClusterSpec {
	return &api.ClusterSpec{
		Annotations:   readAnnotations(s.Annotations),
		Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: orZero(s.Orchestration.TaskHistoryRetentionLimit)},
		Raft: api.RaftConfig{
			SnapshotInterval: s.Raft.SnapshotInterval, KeepOldSnapshots: orZero(s.Raft.KeepOldSnapshots),
			LogEntriesForSlowFollowers: s.Raft.LogEntriesForSlowFollowers,
			ElectionTick:               narrow[uint32](r, "Raft.ElectionTick", s.Raft.ElectionTick),
			HeartbeatTick:              narrow[uint32](r, "Raft.HeartbeatTick", s.Raft.HeartbeatTick),
		},
		Dispatcher: api.DispatcherConfig{HeartbeatPeriod: readPeriod(s.Dispatcher.HeartbeatPeriod)},
		CAConfig: api.CAConfig{
			NodeCertExpiry: readPeriod(s.CAConfig.NodeCertExpiry), ForceRotate: s.CAConfig.ForceRotate,
			ExternalCAs:   eachAt("CAConfig.ExternalCAs", s.CAConfig.ExternalCAs, r.externalCA),
			SigningCACert: []byte(s.CAConfig.SigningCACert), SigningCAKey: []byte(s.CAConfig.SigningCAKey),
		},
		TaskDefaults:     api.TaskDefaults{LogDriver: readDriver(s.TaskDefaults.LogDriver)},
		EncryptionConfig: api.EncryptionConfig{AutoLockManagers: s.EncryptionConfig.AutoLockManagers},
	}
}

func showExternalCA(p *api.ExternalCA) *swarm.ExternalCA {
	c := orZero(p)
	return &swarm.ExternalCA{Protocol: word[swarm.ExternalCAProtocol](c.Protocol), URL: c.URL, Options: c.Options, CACert: string(c.CACert)}
}

func (r *reader) externalCA(at string, p *swarm.ExternalCA) *api.ExternalCA {
	c := required(r, at, p)
	return &api.ExternalCA{
		Protocol: choose[api.ExternalCA_CAProtocol](r, at+".Protocol", c.Protocol), URL: c.URL, Options: c.Options, CACert: []byte(c.CACert),
	}
}
