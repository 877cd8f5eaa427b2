package follow

import (
	"context"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// What may be done to an object.
const (
	create = api.StoreActionKind_STORE_ACTION_CREATE
	update = api.StoreActionKind_STORE_ACTION_UPDATE
	remove = api.StoreActionKind_STORE_ACTION_REMOVE
)

// calls makes changes at the swarm's leader, with the calls that docker uses.
type calls struct{ api.ControlClient }

// change makes one change. It returns the object as the swarm has it then, or nil if it was removed.
func (l calls) change(ctx context.Context, c state.Change) (state.Object, error) {
	if name := store.KindOf(c.Object()).Name; c.Action() == update && name(c.Old) != name(c.New) {
		return nil, errkind.New(errkind.Refused, "must be renamed because another object needs its name, "+
			"but a Docker swarm cannot rename objects").
			WithHint("remove it first, and restore it afterwards if you need it")
	}
	switch o := c.Object().(type) {
	case *api.Service:
		return l.service(ctx, c, o)
	case *api.Network:
		return l.network(ctx, c, o)
	case *api.Secret:
		return l.secret(ctx, c, o)
	case *api.Config:
		return l.config(ctx, c, o)
	case *api.Node:
		if c.Action() == update {
			r, err := l.UpdateNode(ctx, &api.UpdateNodeRequest{NodeID: o.ID, NodeVersion: version(c), Spec: &o.Spec})
			return answer(r.GetNode(), err)
		}
	}
	return nil, impossible()
}

func impossible() error {
	return errkind.New(errkind.Refused, "Docker Swarm's API does not support this change")
}

// version returns the swarm's version of the object that a change is based on.
func version(c state.Change) *api.Version {
	m := c.Old.GetMeta()
	return m.SwarmVersion
}

// answer returns the object in a reply.
func answer[T kinds.Typed[T]](o T, err error) (state.Object, error) {
	var none T
	switch {
	case err != nil:
		return nil, err
	case any(o) == any(none):
		return nil, errkind.New(errkind.Internal, "the swarm's response contains no object")
	}
	return o, nil
}

func (l calls) service(ctx context.Context, c state.Change, o *api.Service) (state.Object, error) {
	if c.Old == nil {
		r, err := l.CreateService(ctx, &api.CreateServiceRequest{Spec: &o.Spec})
		return answer(r.GetService(), err)
	}
	old := c.Old.(*api.Service) //nolint:errcheck // both are of one kind
	now, err := l.GetService(ctx, &api.GetServiceRequest{ServiceID: o.ID})
	if err != nil {
		return nil, err
	}
	// The version of the whole object would not do: it also counts the steps of a running update, which one may want to undo.
	if now.GetService() == nil || now.Service.SpecVersion.GetIndex() != old.SpecVersion.GetIndex() {
		return nil, errkind.New(errkind.OutOfSequence, "was modified concurrently in the swarm").
			WithHint("check its current state, and try again")
	}
	if c.New == nil {
		_, err := l.RemoveService(ctx, &api.RemoveServiceRequest{ServiceID: o.ID})
		return nil, err
	}
	r := &api.UpdateServiceRequest{ServiceID: o.ID, ServiceVersion: &now.Service.Meta.Version, Spec: &o.Spec}
	if o.UpdateStatus.GetState() == api.UpdateStatus_ROLLBACK_STARTED && old.PreviousSpec != nil && o.Spec.Equal(old.PreviousSpec) {
		r.Rollback = api.UpdateServiceRequest_PREVIOUS // the swarm goes by the service's rollback config then
	}
	done, err := l.UpdateService(ctx, r)
	return answer(done.GetService(), err)
}

// Removing a network is tried again for some time: the tasks of a removed service use it until they end.
const (
	networkTries = 50
	networkPause = 200 * time.Millisecond
)

func (l calls) network(ctx context.Context, c state.Change, o *api.Network) (state.Object, error) {
	switch c.Action() {
	case create:
		r, err := l.CreateNetwork(ctx, &api.CreateNetworkRequest{Spec: &o.Spec})
		return answer(r.GetNetwork(), err)
	case remove:
		for try := 1; ; try++ {
			_, err := l.RemoveNetwork(ctx, &api.RemoveNetworkRequest{NetworkID: o.ID})
			if try == networkTries || !errkind.Is(errkind.FromStatus(err), errkind.Refused) {
				return nil, err
			}
			select {
			case <-time.After(networkPause):
			case <-ctx.Done():
				return nil, err
			}
		}
	}
	return nil, impossible()
}

func (l calls) secret(ctx context.Context, c state.Change, o *api.Secret) (state.Object, error) {
	switch c.Action() {
	case create:
		r, err := l.CreateSecret(ctx, &api.CreateSecretRequest{Spec: &o.Spec})
		return answer(r.GetSecret(), err)
	case remove:
		_, err := l.RemoveSecret(ctx, &api.RemoveSecretRequest{SecretID: o.ID})
		return nil, err
	}
	spec := o.Spec
	spec.Data = nil // only labels can change
	r, err := l.UpdateSecret(ctx, &api.UpdateSecretRequest{SecretID: o.ID, SecretVersion: version(c), Spec: &spec})
	return answer(r.GetSecret(), err)
}

func (l calls) config(ctx context.Context, c state.Change, o *api.Config) (state.Object, error) {
	switch c.Action() {
	case create:
		r, err := l.CreateConfig(ctx, &api.CreateConfigRequest{Spec: &o.Spec})
		return answer(r.GetConfig(), err)
	case remove:
		_, err := l.RemoveConfig(ctx, &api.RemoveConfigRequest{ConfigID: o.ID})
		return nil, err
	}
	r, err := l.UpdateConfig(ctx, &api.UpdateConfigRequest{ConfigID: o.ID, ConfigVersion: version(c), Spec: &o.Spec})
	return answer(r.GetConfig(), err)
}
