// Package recovery writes and checks the state directories of managers that do not run: it creates a cluster, restores a
// backup, and recovers from a lost quorum. Package holdfast/manager documents its functions, and holdfast/manager/backup takes the backups.
package recovery

import (
	"cmp"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/member/identity"
	"holdfast/internal/manager/member/listen"
	"holdfast/internal/manager/member/statedir"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/id"
	"holdfast/manager/state"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/raft/storage"
	"holdfast/manager/state/store"
)

// Created describes a new cluster.
type Created struct {
	ClusterID string
	NodeID    string
	Tokens    api.JoinTokens
}

// Init creates a cluster in an empty state directory.
func Init(stateDir, addr, hostname string, settings ...func(*api.Cluster)) (made Created, err error) {
	if addr == "" || hostname == "" {
		return made, errkind.New(errkind.Invalid, "a new cluster needs the address and the hostname of its first manager")
	}
	if err := listen.CheckAddress("--advertise-remote-api", addr); err != nil {
		return made, err
	}
	made.ClusterID, made.NodeID = id.New(), id.New()
	err = statedir.Create(stateDir, statedir.Init, func(dir *statedir.Dir) error {
		cluster, err := newCluster(made.ClusterID)
		if err != nil {
			return err
		}
		for _, set := range settings {
			set(cluster)
		}
		if err := cmp.Or(rules.CheckAddressPools(cluster), rules.CheckDataPathPort(cluster)); err != nil {
			return err
		}
		made.Tokens = cluster.RootCA.JoinTokens
		node := leader.NewMember(made.NodeID, hostname)
		if node.Certificate, err = furnish(dir, cluster, made.NodeID); err != nil {
			return err
		}
		first, err := firstEntry(cluster, node)
		if err != nil {
			return err
		}
		return raft.Bootstrap(dir.Raft(), newIdentity(made), addr, hostname, first)
	})
	return made, err
}

func firstEntry(cluster *api.Cluster, node *api.Node) ([]byte, error) {
	return store.FirstEntry(
		store.Options{ClusterID: cluster.ID, Clock: time.Now, NewID: id.New, NewTxnID: id.NewTransaction},
		state.Request{Caller: leader.Caller, Message: "created the cluster"},
		func(tx *store.Tx) error {
			if _, err := store.Clusters.Create(tx, cluster); err != nil {
				return err
			}
			if cluster.Follows != "" {
				return nil // all other objects are the swarm's
			}
			if _, err := store.Nodes.Create(tx, node); err != nil || !cluster.Spec.Controllers {
				return err
			}
			return rules.CreateDefaultNetworks(tx)
		})
}

// newCluster returns the first version of the cluster object, with a new root, new join tokens, and keys for the engines.
func newCluster(clusterID string) (*api.Cluster, error) {
	authority, err := certificates.NewAuthority(time.Now())
	if err != nil {
		return nil, err
	}
	c := &api.Cluster{ID: clusterID, Format: store.Format, Spec: rules.DefaultClusterSpec(), RootCA: authority}
	return c, clusterkeys.RenewEngineKeys(c, time.Now())
}

// furnish writes all that a manager needs except its log: its ID, a new certificate, and a data key.
func furnish(dir *statedir.Dir, c *api.Cluster, nodeID string) (api.Certificate, error) {
	key, request, err := ca.NewRequest()
	if err != nil {
		return api.Certificate{}, err
	}
	b, err := identity.SignOwn(c, nodeID, key, time.Now())
	if err == nil {
		err = cmp.Or(dir.SetNodeID(nodeID), dir.SetCertificate(b), dir.NewVault())
	}
	return certificates.Issued(ca.Identity{Name: nodeID, Role: ca.Manager}, request, b.Chain), err
}

func newIdentity(c Created) storage.Identity {
	return storage.Identity{ClusterID: c.ClusterID, NodeID: c.NodeID, RaftID: id.NewNumber()>>1 | 1}
}
