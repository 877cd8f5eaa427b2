package stackapi

import (
	"iter"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// kind describes one kind of object that stacks consist of. T is the type of the objects, and S the type of their
// specs.
type kind[T kinds.Typed[T], S any] struct {
	table       *store.Table[T]
	field       string // field of a DeployRequest with the specs
	external    string // field of a DeployRequest with the names of objects outside the stack
	spec        func(T) *S
	annotations func(*S) *api.Annotations
	wrap        func(*S) message // returns an object with only the spec

	create func(*store.Tx, *S) (T, error)
	update func(tx *store.Tx, id string, version *api.Version, spec *S) (T, error)
	remove func(tx *store.Tx, id string) (T, error)

	data *dataFields[S] // nil for services and networks
}

// dataFields is the part of a kind that only secrets and configs have.
type dataFields[S any] struct {
	staged string // field of a DeployRequest with the names of staged objects
	users  func(id string) store.By
	data   func(*S) *[]byte
	secret bool // the data must not be shown, nor a digest that is made without a key
}

// message is a message of the API.
type message interface {
	Marshal() ([]byte, error)
	Equal(other any) bool
}

func services() kind[*api.Service, api.ServiceSpec] { return servicesFrom(rules.Declared) }

func servicesFrom(source rules.Source) kind[*api.Service, api.ServiceSpec] {
	return kind[*api.Service, api.ServiceSpec]{
		table: store.Services, field: "services",
		spec:        func(o *api.Service) *api.ServiceSpec { return &o.Spec },
		annotations: func(s *api.ServiceSpec) *api.Annotations { return &s.Annotations },
		wrap:        func(s *api.ServiceSpec) message { return &api.Service{Spec: *s} },
		create:      source.CreateService,
		remove:      store.Services.Delete, // a deployment keeps the homes itself, in the release that it writes
		update: func(tx *store.Tx, id string, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
			return updateService(tx, source, id, version, spec)
		},
	}
}

// networks describes networks. Deployments use deployment.networks instead, which updates and removes them
// differently.
func networks() kind[*api.Network, api.NetworkSpec] {
	return kind[*api.Network, api.NetworkSpec]{
		table: store.Networks, field: "networks", external: "external_networks",
		spec:        func(o *api.Network) *api.NetworkSpec { return &o.Spec },
		annotations: func(s *api.NetworkSpec) *api.Annotations { return &s.Annotations },
		wrap:        func(s *api.NetworkSpec) message { return &api.Network{Spec: *s} },
		create:      rules.CreateNetwork, remove: rules.RemoveNetwork,
	}
}

func secrets() kind[*api.Secret, api.SecretSpec] {
	return kind[*api.Secret, api.SecretSpec]{
		table: store.Secrets, field: "secrets", external: "external_secrets",
		spec:        func(o *api.Secret) *api.SecretSpec { return &o.Spec },
		annotations: func(s *api.SecretSpec) *api.Annotations { return &s.Annotations },
		wrap:        func(s *api.SecretSpec) message { return &api.Secret{Spec: *s} },
		create:      rules.CreateSecret, update: updateSecret, remove: rules.RemoveSecret,
		data: &dataFields[api.SecretSpec]{
			staged: "staged_secrets", users: store.BySecretID, secret: true,
			data: func(s *api.SecretSpec) *[]byte { return &s.Data },
		},
	}
}

func configs() kind[*api.Config, api.ConfigSpec] {
	return kind[*api.Config, api.ConfigSpec]{
		table: store.Configs, field: "configs", external: "external_configs",
		spec:        func(o *api.Config) *api.ConfigSpec { return &o.Spec },
		annotations: func(s *api.ConfigSpec) *api.Annotations { return &s.Annotations },
		wrap:        func(s *api.ConfigSpec) message { return &api.Config{Spec: *s} },
		create:      rules.CreateConfig, update: updateConfig, remove: rules.RemoveConfig,
		data: &dataFields[api.ConfigSpec]{
			staged: "staged_configs", users: store.ByConfigID,
			data: func(s *api.ConfigSpec) *[]byte { return &s.Data },
		},
	}
}

// updateService updates a service. If the mode would change, its error explains more than that of
// rules.UpdateService.
func updateService(tx *store.Tx, source rules.Source, id string, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
	if from, to := kinds.ServiceMode(&store.Services.Get(tx, id).Spec), kinds.ServiceMode(spec); from != to && spec.Mode != nil {
		return nil, errkind.Field("spec.mode", "the mode of a service cannot change from %s to %s", from, to).
			WithHint("deploy the stack without this service first, or give the service another name")
	}
	return source.UpdateService(tx, id, version, spec)
}

// updateSecret changes the name and the labels of a secret.
func updateSecret(tx *store.Tx, id string, _ *api.Version, spec *api.SecretSpec) (*api.Secret, error) {
	o, err := rules.RenameSecret(tx, id, spec.Annotations.Name)
	if err != nil {
		return nil, err
	}
	return rules.UpdateSecret(tx, id, &o.Meta.Version, spec)
}

// updateConfig changes the name and the labels of a config.
func updateConfig(tx *store.Tx, id string, _ *api.Version, spec *api.ConfigSpec) (*api.Config, error) {
	o, err := rules.RenameConfig(tx, id, spec.Annotations.Name)
	if err != nil {
		return nil, err
	}
	return rules.UpdateConfig(tx, id, &o.Meta.Version, spec)
}

// find iterates over the objects that match a selector. It panics if the table has no index for the selector.
func find[T kinds.Typed[T]](tx store.ReadTx, t *store.Table[T], by store.By) iter.Seq[T] {
	found, err := t.Find(tx, by)
	if err != nil {
		panic(err)
	}
	return found
}

// ofStack returns the objects of a stack.
func (k kind[T, S]) ofStack(tx store.ReadTx, stack string) []T {
	return slices.DeleteFunc(slices.Collect(find(tx, k.table, store.ByStack(stack))), isDropped)
}

// isDropped reports whether an object is a network that a deployment has removed, and that stays only for the tasks in it.
func isDropped[T kinds.Typed[T]](o T) bool {
	n, _ := any(o).(*api.Network)
	return n.GetPendingDelete()
}

// named returns the object with a name, or the zero T. Names are unique, and their case does not matter.
func (k kind[T, S]) named(tx store.ReadTx, name string) (found T) {
	for o := range find(tx, k.table, store.ByName(name)) {
		return o
	}
	return found
}

// labels returns the labels of an object.
func (k kind[T, S]) labels(o T) map[string]string { return k.annotations(k.spec(o)).Labels }

// belongsTo reports whether an object is part of a stack. An object that a request names may be anybody's.
func (k kind[T, S]) belongsTo(stack string, o T) bool { return k.labels(o)[store.StackLabel] == stack }

// change describes what was done to an object.
func (k kind[T, S]) change(action holdfast.StackChange_Action, o T) *holdfast.StackChange {
	return &holdfast.StackChange{Action: action, Kind: k.table.Kind(), ID: o.GetID(), Name: k.table.Name(o)}
}
