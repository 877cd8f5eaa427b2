package rules

import (
	"holdfast/api"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/auth/clusterkeys"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// maxFormerAddrs is how many addresses of earlier managers a cluster remembers.
const maxFormerAddrs = 32

// Refound returns the cluster object with which a new incarnation begins. Whoever begins one is shown the unlock key.
func Refound(old *api.Cluster, incarnation uint64, how api.Refounding) (*api.Cluster, error) {
	c, now := old.Copy(), store.Time(how.At)
	c.UnshownUnlockKey = nil
	how.FormerAddrs = how.FormerAddrs[:min(len(how.FormerAddrs), maxFormerAddrs)]
	// Engines compare keys by their numbers alone, and the lost managers may have made more keys.
	how.FirstKeyNumber = max(c.EncryptionKeyLamportClock+1, incarnation)
	how.KeysBehind = len(c.NetworkBootstrapKeys) > 0 && (clusterkeys.EngineKeysDue(c, now) == 0 || c.Refounding.GetKeysBehind())
	c.Refounding = &how
	if !how.Trial {
		return c, nil
	}
	// With other keys, the cluster's managers, engines and clients neither trust the copy nor reach it.
	authority, err := certificates.NewAuthority(now)
	if err != nil {
		return nil, err
	}
	authority.LastForcedRotation = old.RootCA.LastForcedRotation
	c.RootCA, c.ClientCertificates, c.NetworkBootstrapKeys = authority, nil, nil
	c.Refounding = &api.Refounding{At: how.At, Trial: true}
	return c, clusterkeys.RenewEngineKeys(c, now)
}

// EnginesAfterRestore returns the nodes of the engines as a new incarnation begins with them. They may run tasks that it does not know.
func EnginesAfterRestore(tx store.ReadTx) (engines []*api.Node, _ error) {
	nodes, err := store.Nodes.FindAll(tx, store.All())
	for _, n := range nodes {
		if kinds.IsWorker(n) {
			n = n.Copy()
			n.Status.Unheard = true
			engines = append(engines, n)
		}
	}
	return engines, err
}
