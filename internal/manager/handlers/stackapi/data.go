package stackapi

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// The data of secrets and configs never changes. If a stack is deployed with new data, a new object is created, and the
// old one stays for the releases that use it. The new object gets the name, as Docker's tools expect it, and the old one
// a spare name. Therefore releases and requests identify stored objects by ID.

const (
	// nameLabel is the label with the stack's name for an object, which the object may not have. Objects that docker
	// stack deploy has created do not have the label.
	nameLabel = "holdfast.stack.name"

	maxDataName   = 253 // length of the stack's names
	maxObjectName = 64  // length of the objects' names, as package rules allows it
)

// stackName returns the stack's name for a secret or config: the one that it has, or had before it was replaced.
func (k kind[T, S]) stackName(o T) string {
	a := k.annotations(k.spec(o))
	if name, ok := a.Labels[nameLabel]; ok {
		return name
	}
	return append(rules.FormerNames(a), a.Name)[0]
}

// objectName returns the name of the object for the stack's name. A name that is too long is cut, and gets a digest of
// the whole name.
func objectName(name string) string {
	if len(name) <= maxObjectName {
		return name
	}
	sum := sha256.Sum256([]byte(strings.ToLower(name)))
	end := "-" + hex.EncodeToString(sum[:6])
	return name[:maxObjectName-len(end)] + end
}

// withoutNames returns a copy of a spec without its names and labels.
func (k kind[T, S]) withoutNames(spec *S) *S {
	c := *spec
	*k.annotations(&c) = api.Annotations{}
	return &c
}

// withoutData returns an object with only those parts of a spec that are not name, labels or data.
func (k kind[T, S]) withoutData(spec *S) message {
	c := k.withoutNames(spec)
	*k.data.data(c) = nil
	return k.wrap(c)
}

// storedData returns the secrets or configs of a stack by the stack's names for them, in lower case. Objects with the
// same name are sorted by age, the oldest first.
func (k kind[T, S]) storedData(tx store.ReadTx, stack string) map[string][]T {
	all := k.ofStack(tx, stack)
	slices.SortFunc(all, func(a, b T) int {
		ma, mb := a.GetMeta(), b.GetMeta()
		return cmp.Or(cmp.Compare(ma.CreatedVersion.Index, mb.CreatedVersion.Index), strings.Compare(a.GetID(), b.GetID()))
	})
	byName := map[string][]T{}
	for _, o := range all {
		name := strings.ToLower(k.stackName(o))
		byName[name] = append(byName[name], o)
	}
	return byName
}

// findEqual returns a stored object with the data of an item, or the zero T. It prefers the one that has the item's name.
// Otherwise it returns the oldest one.
func (k kind[T, S]) findEqual(stored map[string][]T, it *item[S]) (found T) {
	var zero T
	for _, o := range stored[strings.ToLower(it.name)] {
		if !k.hasDataOf(o, it) {
			continue
		}
		if strings.EqualFold(k.table.Name(o), objectName(it.name)) {
			return o
		}
		if found == zero {
			found = o
		}
	}
	return found
}

// applyData finds or creates the wanted secrets or configs. It returns them in the form of the release, and adds them
// to the objects that services may refer to.
func (k kind[T, S]) applyData(d *deployment, want wanted[S]) ([]api.Release_Object, error) {
	stored, refs := k.storedData(d.tx, d.stack), d.refs[k.table.Noun()]
	var used []api.Release_Object
	for i := range want.items {
		it := &want.items[i]
		o, err := k.applyDataItem(d, stored, it)
		if err != nil {
			return nil, err
		}
		refs[strings.ToLower(it.name)] = ref{id: o.GetID(), name: k.table.Name(o)}
		used = append(used, api.Release_Object{ID: o.GetID(), ObjectName: k.table.Name(o), Name: it.name})
	}
	for _, name := range want.external {
		o := k.table.Get(d.tx, refs[strings.ToLower(name)].id)
		if k.belongsTo(d.stack, o) { // the release uses it like the others
			d.unchanged(k.change(holdfast.StackChange_UNCHANGED, o))
			used = append(used, api.Release_Object{ID: o.GetID(), ObjectName: k.table.Name(o)})
		}
	}
	return used, nil
}

// applyDataItem finds or creates one secret or config, and updates its name and labels.
func (k kind[T, S]) applyDataItem(d *deployment, stored map[string][]T, it *item[S]) (T, error) {
	var zero T
	var have T
	if it.staged == "" {
		have = k.findEqual(stored, it)
	} else {
		var err error
		if have, err = k.findStaged(d.tx, d.stack, it); err != nil {
			return zero, err
		}
	}
	name, before := objectName(it.name), have
	if have != zero && strings.EqualFold(k.table.Name(have), name) {
		name = k.table.Name(have)
	} else {
		replaced, err := k.freeName(d, it.path, name)
		if err != nil {
			return zero, err
		}
		before = cmp.Or(replaced, have)
	}
	if have == zero {
		if err := d.checkRoom(); err != nil {
			return zero, err
		}
		o, err := k.createData(d.tx, it, name)
		if err != nil {
			return zero, err
		}
		d.wrote(k.change(holdfast.StackChange_CREATED, o), o)
		return o, nil
	}
	labels := maps.Clone(k.annotations(&it.spec).Labels)
	delete(labels, nameLabel)
	if _, ours := k.labels(have)[nameLabel]; ours {
		labels[nameLabel] = it.name
	}
	if name == k.table.Name(have) && maps.Equal(labels, k.labels(have)) {
		d.unchanged(k.change(k.stagedOr(d, have, holdfast.StackChange_UNCHANGED), have))
		return have, nil
	}
	spec := *k.spec(have)
	a := k.annotations(&spec)
	a.Name, a.Labels = name, labels
	return k.updateObject(d, it.path, have, &spec, before)
}

// stagedOr returns that an object was created, if Stage has created it for this deployment, or else the given action.
func (k kind[T, S]) stagedOr(d *deployment, o T, action holdfast.StackChange_Action) holdfast.StackChange_Action {
	if _, ours := k.labels(o)[nameLabel]; ours && k.data != nil && !d.released[o.GetID()] {
		return holdfast.StackChange_CREATED
	}
	return action
}

// freeName makes a name free for another secret or config. If an object of the stack has the name, freeName gives it a
// spare one, and returns the object as it was.
func (k kind[T, S]) freeName(d *deployment, path, name string) (T, error) {
	var zero T
	o := k.named(d.tx, name)
	switch {
	case o == zero:
		return zero, nil
	case !k.belongsTo(d.stack, o):
		return zero, k.nameTaken(path, o)
	}
	if err := d.checkRoom(); err != nil {
		return zero, err
	}
	id, meta, spec := o.GetID(), o.GetMeta(), *k.spec(o)
	k.annotations(&spec).Name = rules.SpareName(d.tx, k.table, objectName(k.stackName(o)), id)
	now, err := k.update(d.tx, id, &meta.Version, &spec)
	if err != nil {
		return zero, within(err, path, "", "")
	}
	change, from := k.change(holdfast.StackChange_UPDATED, now), k.table.Name(o)
	if d.dryRun {
		change.Fields = []holdfast.FieldDiff{{Path: "spec.annotations.name", Old: quoted(from), New: quoted(change.Name)}}
	}
	d.wrote(change, now)
	d.renamed[id] = renamed{from, change}
	return o, nil
}

// createData creates the object of a secret or config.
func (k kind[T, S]) createData(tx *store.Tx, it *item[S], name string) (T, error) {
	spec := it.spec
	a := k.annotations(&spec)
	a.Name, a.Labels = name, maps.Clone(a.Labels)
	if !store.Verbatim(tx) { // docker does without it
		a.Labels[nameLabel] = it.name
	}
	o, err := k.create(tx, &spec)
	return o, within(err, it.path, k.table.Noun(), it.name)
}

// findStaged returns the stored object that an item names by its ID.
func (k kind[T, S]) findStaged(tx store.ReadTx, stack string, it *item[S]) (T, error) {
	var zero T
	noun := k.table.Noun()
	refuse := func(format string, args ...any) (T, error) {
		return zero, errkind.Field(k.stagedPath(it.name), "%s %s %s", noun, it.staged, fmt.Sprintf(format, args...)).
			On(noun, it.name).WithHint("deploy the stack from its Compose file")
	}
	o := k.table.Get(tx, it.staged)
	if o == zero {
		return refuse("does not exist")
	}
	switch owner := k.labels(o)[store.StackLabel]; {
	case owner == "":
		return refuse("belongs to no stack")
	case !k.belongsTo(stack, o):
		return refuse("belongs to the stack %s", owner)
	case !strings.EqualFold(k.stackName(o), it.name):
		return refuse("was staged for %s", k.stackName(o))
	}
	rest := k.withoutData(&it.spec)
	if !rest.Equal(k.wrap(new(S))) && !rest.Equal(k.withoutData(k.spec(o))) {
		return zero, errkind.Field(it.path, "differs from the stored %s %s in more than the labels", noun, it.staged).On(noun, it.name).
			WithHint("leave out everything but the name and the labels")
	}
	return o, nil
}

// checkStaged refuses a request for a comparison if it names stored objects that a deployment would refuse. An object that was removed
// is compared as one with unknown data.
func (k kind[T, S]) checkStaged(tx store.ReadTx, stack string, want wanted[S]) error {
	var zero T
	for i := range want.items {
		it := &want.items[i]
		if k.table.Get(tx, it.staged) == zero {
			continue
		}
		if _, err := k.findStaged(tx, stack, it); err != nil {
			return within(err, "request", "", "")
		}
	}
	return nil
}
