package manager

import (
	"cmp"
	"errors"
	"time"

	"holdfast/api"
	"holdfast/ca"
	"holdfast/errkind"
	"holdfast/internal/id"
	"holdfast/manager/leader"
	"holdfast/manager/rules"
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

// Init creates a cluster in an empty state folder. Its only member is the manager that is started there later. addr
// is the HOST:PORT at which other managers will reach that one, and hostname its name for people; if either has
// changed by then, the manager reports the new one. settings change the cluster object before it is created. Init fails with
// errkind.Exists if the folder is not empty.
func Init(stateDir, addr, hostname string, settings ...func(*api.Cluster)) (made Created, err error) {
	if addr == "" || hostname == "" {
		return made, errkind.New(errkind.Invalid, "a new cluster needs the address and the hostname of its first manager")
	}
	if err := checkAddress("--advertise-remote-api", addr); err != nil {
		return made, err
	}
	dir, err := openStateDir(stateDir)
	if err != nil {
		return made, err
	}
	defer func() { err = errors.Join(err, dir.close()) }()
	if err := dir.checkEmpty(); err != nil {
		return made, err
	}
	defer func() {
		if err != nil { // leave the folder empty, so that Init can be tried again
			err = errors.Join(err, dir.forget())
		}
	}()
	made.ClusterID = id.New()
	if made.NodeID, err = dir.nodeID(); err != nil {
		return made, err
	}
	cluster, err := newCluster(made.ClusterID)
	if err != nil {
		return made, err
	}
	for _, set := range settings {
		set(cluster)
	}
	if err := cmp.Or(rules.CheckAddressPools(cluster), rules.CheckDataPathPort(cluster)); err != nil {
		return made, err
	}
	made.Tokens = cluster.RootCA.JoinTokens
	certificate, node, err := firstNode(cluster, made.NodeID, hostname)
	if err == nil {
		err = dir.setCertificate(certificate)
	}
	if err != nil {
		return made, err
	}
	first, err := store.FirstEntry(
		store.Options{ClusterID: made.ClusterID, Clock: time.Now, NewID: id.New, NewTxnID: transactionID},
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
	if err != nil {
		return made, err
	}
	keys, err := newVault(dir.keys())
	if err != nil {
		return made, err
	}
	ident := storage.Identity{ClusterID: made.ClusterID, NodeID: made.NodeID, RaftID: randomUint64()>>1 | 1}
	return made, raft.Bootstrap(dir.raft(keys.keys), ident, addr, hostname, first)
}

// newCluster returns the first version of the cluster object, with a new root, new join tokens, and keys for the engines.
func newCluster(clusterID string) (*api.Cluster, error) {
	authority, err := rules.NewAuthority(time.Now())
	if err != nil {
		return nil, err
	}
	c := &api.Cluster{ID: clusterID, Format: store.Format, Spec: rules.DefaultClusterSpec(), RootCA: authority}
	return c, rules.RenewEngineKeys(c, time.Now())
}

// firstNode returns the certificate of the first manager, and its node.
func firstNode(c *api.Cluster, nodeID, hostname string) (b ca.Bundle, n *api.Node, err error) {
	var request []byte
	if b.Key, request, err = ca.NewRequest(); err != nil {
		return b, nil, err
	}
	if b, err = signOwn(c, nodeID, b.Key, time.Now()); err != nil {
		return b, nil, err
	}
	n = leader.NewMember(nodeID, hostname)
	n.Certificate = rules.Issued(ca.Identity{Name: nodeID, Role: ca.Manager}, request, b.Chain)
	return b, n, nil
}
