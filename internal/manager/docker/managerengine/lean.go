package managerengine

import (
	"encoding/json"
	"iter"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// fedKinds are the kinds in the feed, beside the cluster.
func fedKinds() []holdfast.Kind {
	return []holdfast.Kind{
		holdfast.Kind_KIND_NODE, holdfast.Kind_KIND_NETWORK, holdfast.Kind_KIND_SECRET, holdfast.Kind_KIND_CONFIG, holdfast.Kind_KIND_SERVICE,
	}
}

// lean returns an object as it is fed, without keys, credentials and data, or nil if it is not fed.
func lean(o state.Object) state.Object {
	switch o := o.(type) {
	case *api.Node:
		if kinds.IsWorker(o) {
			return &api.Node{ID: o.ID, Meta: o.Meta, Spec: o.Spec, Description: o.Description, Status: o.Status, Role: o.Role}
		}
	case *api.Service:
		s := &api.Service{ID: o.ID, Meta: o.Meta, Spec: o.Spec, UpdateStatus: o.UpdateStatus}
		s.Spec.Task = *servicespec.WithoutCredentials(&o.Spec.Task)
		return s
	case *api.Network:
		return o
	case *api.Secret:
		return &api.Secret{ID: o.ID, Meta: o.Meta, Spec: api.SecretSpec{Annotations: o.Spec.Annotations}}
	case *api.Config:
		return &api.Config{ID: o.ID, Meta: o.Meta, Spec: api.ConfigSpec{Annotations: o.Spec.Annotations}}
	}
	return nil
}

// leanObjects returns all objects of a state that are fed.
func leanObjects(tx store.ReadTx) iter.Seq[state.Object] {
	return func(yield func(state.Object) bool) {
		for _, kind := range fedKinds() {
			for o := range store.TableOf(kind).After(tx, "") {
				o = lean(o)
				if o != nil && !yield(o) {
					return
				}
			}
		}
	}
}

const markLabel = kinds.FeedLabel

// mark says who has last fed an engine. A store without one is a real swarm's, and must never be replaced.
type mark struct {
	Incarnation uint64 `json:"incarnation"`
	// Term is that of all entries from the one with this mark on, and Index is that entry's.
	Term    uint64   `json:"term"`
	Index   uint64   `json:"index"`
	Members []member `json:"members"` // the managers, as the engine knows them
}

type member struct {
	RaftID uint64 `json:"raftId"`
	NodeID string `json:"nodeId"`
	Addr   string `json:"addr"`
}

func (m member) forEngine() *api.RaftMember {
	return &api.RaftMember{RaftID: m.RaftID, NodeID: m.NodeID, Addr: m.Addr}
}

// markOf returns the mark in an engine's cluster object, or nil.
func markOf(c *api.Cluster) (m *mark) {
	if json.Unmarshal([]byte(c.Spec.Annotations.Labels[markLabel]), &m) != nil {
		return nil
	}
	return m
}

// leanCluster returns the cluster object as it is fed. revision must not be below an earlier one: an engine takes a new unlock key only
// from a later version.
func leanCluster(c *api.Cluster, unlockKey []byte, m mark, revision uint64) (*api.Cluster, error) {
	text, err := json.Marshal(m)
	out := &api.Cluster{
		ID: c.ID, Meta: api.Meta{Version: api.Version{Index: revision}, CreatedAt: c.Meta.CreatedAt, UpdatedAt: c.Meta.UpdatedAt},
		Spec: rules.DefaultClusterSpec(), BlacklistedCertificates: c.BlacklistedCertificates,
		RootCA: api.RootCA{CACert: c.RootCA.CACert, CACertHash: c.RootCA.CACertHash},
	}
	out.Spec.Annotations.Labels = map[string]string{markLabel: string(text)}
	if unlockKey != nil {
		out.Spec.EncryptionConfig.AutoLockManagers = true
		out.UnlockKeys = []*api.EncryptionKey{{Subsystem: string(ca.Manager), Key: unlockKey}}
	}
	return out, err
}

// action returns what an entry does to an object.
func action(kind api.StoreActionKind, o state.Object) api.StoreAction {
	a := api.StoreAction{Action: kind}
	switch o := o.(type) {
	case *api.Cluster:
		a.Target = &api.StoreAction_Cluster{Cluster: o}
	case *api.Node:
		a.Target = &api.StoreAction_Node{Node: o}
	case *api.Service:
		a.Target = &api.StoreAction_Service{Service: o}
	case *api.Network:
		a.Target = &api.StoreAction_Network{Network: o}
	case *api.Secret:
		a.Target = &api.StoreAction_Secret{Secret: o}
	case *api.Config:
		a.Target = &api.StoreAction_Config{Config: o}
	}
	return a
}

// snapshotOf returns the lean state as the store of a snapshot.
func snapshotOf(tx store.ReadTx, c *api.Cluster) api.StoreSnapshot {
	s := api.StoreSnapshot{Clusters: []*api.Cluster{c}}
	for o := range leanObjects(tx) {
		switch o := o.(type) {
		case *api.Node:
			s.Nodes = append(s.Nodes, o)
		case *api.Service:
			s.Services = append(s.Services, o)
		case *api.Network:
			s.Networks = append(s.Networks, o)
		case *api.Secret:
			s.Secrets = append(s.Secrets, o)
		case *api.Config:
			s.Configs = append(s.Configs, o)
		}
	}
	return s
}

// objectKey names an object of any kind.
type objectKey struct {
	kind holdfast.Kind
	id   string
}

func keyOf(o state.Object) objectKey { return objectKey{store.KindOf(o).Number, o.GetID()} }

// difference returns the actions that turn what an engine has into a state. Removals come first, since they free names.
func difference(has []state.Object, tx store.ReadTx) []api.StoreAction {
	left := map[objectKey]state.Object{}
	for _, o := range has {
		left[keyOf(o)] = o
	}
	var removals, others []api.StoreAction
	for o := range leanObjects(tx) {
		switch old := left[keyOf(o)]; {
		case old == nil:
			others = append(others, action(api.StoreActionKind_STORE_ACTION_CREATE, o))
		case old.GetMeta().Version.Index != o.GetMeta().Version.Index && dockerview.HasEvent(old, o):
			others = append(others, action(api.StoreActionKind_STORE_ACTION_UPDATE, o))
		}
		delete(left, keyOf(o))
	}
	for _, o := range has {
		if left[keyOf(o)] != nil {
			removals = append(removals, action(api.StoreActionKind_STORE_ACTION_REMOVE, o))
		}
	}
	return append(removals, others...)
}

// actionOf returns the action for a change, if it concerns what is fed. An engine turns every action into an event.
func actionOf(c state.Change) (_ api.StoreAction, ok bool) {
	hasEvent := c.Old == nil || c.New == nil || dockerview.HasEvent(c.Old, c.New)
	c.Old, c.New = lean(c.Old), lean(c.New)
	if !hasEvent && c.Old != nil && c.New != nil {
		return api.StoreAction{}, false
	}
	return action(c.Action(), c.Object()), c.Old != nil || c.New != nil
}
