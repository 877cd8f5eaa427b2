package stackapi

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/model/servicespec"
	"holdfast/internal/wire/fielddiff"
	"holdfast/manager/state/store"
)

// objectSet holds the objects of a stack in one state: the stored state, a requested one, or that of a release. The
// keys are the kind, and the stack's name for the object in lower case. References between the objects are replaced
// by these names, so that states can be compared although their objects have different IDs.
type objectSet map[holdfast.Kind]map[string]*entry

func (s objectSet) add(kind holdfast.Kind, e *entry) {
	if s[kind] == nil {
		s[kind] = map[string]*entry{}
	}
	s[kind][strings.ToLower(e.name)] = e
}

// entry is an object in an objectSet.
type entry struct {
	id, name string
	object   message // contains only a spec, without data
	data     data    // set for a secret or config
	uses     []use   // set for a service
}

// use is a secret or config that a service uses.
type use struct {
	noun, name string
	path       string // path of the data, shown as a field of the service
	data       data
}

// data is what is known about the data of a secret or config.
type data struct {
	id      string           // of the object, or "" if it is not stored yet
	owner   *api.Annotations // of the object, or nil if there is none
	bytes   []byte
	unknown bool // the object was removed, or is not the caller's
	secret  bool
}

// seenBy returns the data as a caller may compare it. Of another stack's object, a scoped certificate learns only whether it is the same
// object, because a digest or the absence of a difference would confirm a guess.
func (d data) seenBy(who *rights.Rights) data {
	if d.owner == nil || who.Owns(d.owner) {
		return d
	}
	return data{id: d.id, secret: d.secret, unknown: true}
}

// equal reports whether the data is known to be the same.
func (d data) equal(o data) bool {
	return d.id != "" && d.id == o.id || !d.unknown && !o.unknown && bytes.Equal(d.bytes, o.bytes)
}

// digest returns a short digest that distinguishes the data from other data, or "" if it is unknown. The digest of a
// secret is made with a key, so that nobody can find out the secret by trying likely values.
func (d data) digest(key []byte) string {
	const length = 12
	switch {
	case d.unknown:
		return ""
	case d.secret:
		mac := hmac.New(sha256.New, key)
		mac.Write(d.bytes)
		return hex.EncodeToString(mac.Sum(nil))[:length]
	}
	return fielddiff.Digest(d.bytes)
}

// linesTo returns the lines in which other data differs, unless one of the two is secret or unknown.
func (d data) linesTo(o data) []string {
	if d.secret || o.secret || d.unknown || o.unknown {
		return nil
	}
	return fielddiff.Lines(d.bytes, o.bytes)
}

// names looks up the names and the data of the objects that services refer to.
type names struct {
	tx store.ReadTx
	// requested holds the other objects of a request, whose services refer to them by name. It is nil for stored
	// services, which refer to objects by ID.
	requested objectSet
}

func (n names) of(r reference) (string, data) {
	switch r.noun {
	case store.Secrets.Noun():
		return secrets().nameOf(n, r)
	case store.Configs.Noun():
		return configs().nameOf(n, r)
	}
	return networks().nameOf(n, r)
}

func (k kind[T, S]) nameOf(n names, r reference) (string, data) {
	name := r.requested()
	if e := n.requested[k.table.Kind()][strings.ToLower(name)]; e != nil {
		return e.name, e.data
	}
	o := k.table.Get(n.tx, *r.id)
	if n.requested != nil {
		o = k.named(n.tx, objectName(name))
	}
	var zero T
	if o == zero {
		return name, k.dataOf(cmp.Or(*r.id, name), nil)
	}
	return k.stackName(o), k.dataOf(o.GetID(), k.spec(o))
}

// dataOf returns the data of the object with an ID. spec is nil if the object was removed.
func (k kind[T, S]) dataOf(id string, spec *S) data {
	switch {
	case k.data == nil:
		return data{}
	case spec == nil:
		return data{id: id, secret: k.data.secret, unknown: true}
	case id == "":
		return data{secret: k.data.secret, bytes: *k.data.data(spec)}
	}
	return data{id: id, owner: k.annotations(spec), secret: k.data.secret, bytes: *k.data.data(spec)}
}

// serviceEntry returns the entry of a service.
func serviceEntry(id string, given *api.ServiceSpec, n names) *entry {
	spec := given.Copy()
	spec.Task = *servicespec.WithoutCredentials(&spec.Task)
	e := &entry{id: id, name: spec.Annotations.Name}
	for _, r := range references(spec) {
		name, d := n.of(r)
		if r.name == nil {
			*r.id = name
			continue
		}
		*r.id, *r.name = "", name
		e.uses = append(e.uses, use{noun: r.noun, name: name, path: "spec." + r.path[:strings.LastIndex(r.path, ".")] + ".data", data: d})
	}
	e.object = &api.Service{Spec: *spec}
	return e
}

// dataEntry returns the entry of a secret or config.
func (k kind[T, S]) dataEntry(id, name string, labels map[string]string, spec *S, d data) *entry {
	c := *spec
	a := k.annotations(&c)
	*a = api.Annotations{Name: name, Labels: maps.Clone(labels)}
	delete(a.Labels, nameLabel)
	*k.data.data(&c) = nil
	return &entry{id: id, name: name, object: k.wrap(&c), data: d}
}

// storedEntry returns the entry of a stored object.
func (k kind[T, S]) storedEntry(n names, o T) *entry {
	if s, ok := any(o).(*api.Service); ok {
		return serviceEntry(s.ID, &s.Spec, n)
	}
	if k.data != nil {
		return k.dataEntry(o.GetID(), k.stackName(o), k.labels(o), k.spec(o), k.dataOf(o.GetID(), k.spec(o)))
	}
	return &entry{id: o.GetID(), name: k.table.Name(o), object: k.wrap(k.spec(o))}
}

// requestedObjects returns the objects of a request.
func requestedObjects(tx store.ReadTx, p *plan) objectSet {
	set := objectSet{}
	for i := range p.networks.items {
		it := &p.networks.items[i]
		set.add(holdfast.Kind_KIND_NETWORK, &entry{name: it.name, object: &api.Network{Spec: it.spec}})
	}
	secrets().addRequestedData(tx, set, p.secrets)
	configs().addRequestedData(tx, set, p.configs)
	for i := range p.volumes.items {
		it := &p.volumes.items[i]
		set.add(holdfast.Kind_KIND_VOLUME, &entry{name: it.name, object: fixedPart(tx, &it.spec)})
	}
	networks().addExternal(tx, set, p.stack, p.networks)
	secrets().addExternal(tx, set, p.stack, p.secrets)
	configs().addExternal(tx, set, p.stack, p.configs)
	n := names{tx: tx, requested: set}
	for i := range p.services.items {
		set.add(holdfast.Kind_KIND_SERVICE, serviceEntry("", &p.services.items[i].spec, n))
	}
	return set
}

func (k kind[T, S]) addRequestedData(tx store.ReadTx, set objectSet, want wanted[S]) {
	var zero T
	for i := range want.items {
		it := &want.items[i]
		id, spec, d := "", &it.spec, k.dataOf("", &it.spec)
		if o := k.table.Get(tx, it.staged); o != zero {
			id, spec, d = it.staged, k.spec(o), k.dataOf(it.staged, k.spec(o))
		} else if it.staged != "" {
			d = k.dataOf(it.staged, nil)
		}
		set.add(k.table.Kind(), k.dataEntry(id, it.name, k.annotations(&it.spec).Labels, spec, d))
	}
}

// storedObjects returns the stored objects of a stack: its services and networks, and the secrets and configs that
// these services or the deployed release use. Other secrets and configs are staged, or kept for older releases.
func storedObjects(tx store.ReadTx, stack string, deployed *api.Release) objectSet {
	set, n := objectSet{}, names{tx: tx}
	used := map[string]bool{}
	for _, o := range services().ofStack(tx, stack) {
		for _, r := range references(&o.Spec) {
			used[*r.id] = true
		}
		set.add(holdfast.Kind_KIND_SERVICE, services().storedEntry(n, o))
	}
	for _, o := range networks().ofStack(tx, stack) {
		set.add(holdfast.Kind_KIND_NETWORK, networks().storedEntry(n, o))
	}
	secrets().addStoredData(set, secrets().ofStack(tx, stack), used, deployed)
	configs().addStoredData(set, configs().ofStack(tx, stack), used, deployed)
	return set
}

// addStoredData adds secrets or configs. If the stack has several with the same name, the one of the deployed release
// takes precedence over one that a service uses.
func (k kind[T, S]) addStoredData(set objectSet, all []T, used map[string]bool, deployed *api.Release) {
	released := map[string]bool{}
	if deployed != nil {
		released = usedBy(releases{deployed})
	}
	for _, picked := range []func(T) bool{
		func(o T) bool { return deployed == nil && k.labels(o)[nameLabel] == "" }, // created by docker stack deploy
		func(o T) bool { return used[o.GetID()] },
		func(o T) bool { return released[o.GetID()] && !isReplaced(deployed, o.GetID()) },
	} {
		for _, o := range all {
			if picked(o) {
				set.add(k.table.Kind(), k.storedEntry(names{}, o))
			}
		}
	}
}

// addExternal adds the objects of the stack that a request names as external. A deployment keeps those as they are.
func (k kind[T, S]) addExternal(tx store.ReadTx, set objectSet, stack string, want wanted[S]) {
	var zero T
	for _, name := range want.external {
		o := k.named(tx, objectName(name))
		if o == zero || !k.belongsTo(stack, o) {
			continue
		}
		if e := k.storedEntry(names{}, o); set[k.table.Kind()][strings.ToLower(e.name)] == nil {
			set.add(k.table.Kind(), e)
		}
	}
}
