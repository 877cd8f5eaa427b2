package stackapi

import (
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/stackapi/internal/undo"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// follow makes a rollback, and writes its release. p is the plan of the way's target.
func (d *deployment) follow(w *way, p *plan) error {
	d.rollbackOf = w.target.Number
	switch {
	case w.isLiteral:
		return d.deployInstead(w, p)
	case w.changes == nil:
		return explainRollback(d.apply(p), w.target.Number)
	}
	r, retried := p.release, p.services
	retried.paths = maps.Clone(retried.paths)
	for _, name := range w.foreign {
		delete(retried.paths, strings.ToLower(name))
	}
	deployed, wanted := d.releases.deployed().Number, d.wantedWithout(w.changes)
	for _, step := range []func() error{
		func() error { return d.takeBack(wanted, p, &r, nil) },
		func() error { return d.removeNetworksBesides(wanted) },
		func() error { return d.retry(retried) },
		func() error { return d.writeRelease(p, &r) },
	} {
		if err := step(); err != nil {
			return explainRollback(err, w.target.Number)
		}
	}

	// No release was needed, because the changes were replaced by later ones that stay, such as a rotation.
	if d.release == deployed && !d.isAutomatic() {
		return d.nothingToTakeBack(w.target.Number)
	}
	d.compareWith(p, &r)
	return nil
}

// compareWith prepares the part of the reply that says what stays although the target of the rollback has it otherwise.
func (d *deployment) compareWith(target *plan, r *api.Release) {
	d.target, d.result = requestedObjects(d.tx, target), storedObjects(d.tx, d.stack, r)
	alignVolumes(d.tx, d.target, d.result, false, true)
	if !target.keepOthers {
		return
	}
	for kind, objects := range d.result { // the target says nothing about the others
		maps.DeleteFunc(objects, func(name string, _ *entry) bool { return d.target[kind][name] == nil })
	}
}

// wantedWithout returns the state that the stack has without some changes.
func (d *deployment) wantedWithout(c *api.ReleaseChanges) *api.StackState {
	d.takesBack = c
	for _, spec := range c.Before.Services {
		d.was.addNamesIn(spec)
	}
	return undo.TakeBack(c, d.was.state())
}

// takeBack gives the stack a state, except for the services in spared. It removes no network, and adds the secrets and configs to r.
func (d *deployment) takeBack(wanted *api.StackState, p *plan, r *api.Release, spared map[string]bool) (err error) {
	d.refs = map[string]map[string]ref{store.Networks.Noun(): {}, store.Secrets.Noun(): {}, store.Configs.Noun(): {}}
	for _, name := range slices.Sorted(maps.Keys(d.was.services)) {
		if wanted.Services[name] == nil && !spared[name] {
			if err := services().removeObject(d, d.was.services[name]); err != nil {
				return err
			}
		}
	}
	if err := d.applyNetworks(networksOf(wanted)); err != nil {
		return err
	}
	if r.Secrets, err = secrets().applyData(d, secrets().withNames(d, p.secrets, wanted.Secrets)); err != nil {
		return err
	}
	if r.Configs, err = configs().applyData(d, configs().withNames(d, p.configs, wanted.Configs)); err != nil {
		return err
	}

	var changed []item[api.ServiceSpec]
	for _, name := range slices.Sorted(maps.Keys(wanted.Services)) {
		spec, have := wanted.Services[name], d.was.services[name]
		switch {
		case spared[name], have == nil && d.succeedsOneOf(spared, wanted, spec):
		case have != nil && spec.Equal(d.was.portable(&have.Spec)):
			d.unchanged(services().change(holdfast.StackChange_UNCHANGED, have))
		default:
			stored, err := d.toStored(spec, have)
			if err != nil {
				return err
			}
			changed = append(changed, item[api.ServiceSpec]{spec: *stored})
		}
	}
	return d.applyResolved(changed, rules.Earlier)
}

func networksOf(s *api.StackState) (all wanted[api.NetworkSpec]) {
	for _, name := range slices.Sorted(maps.Keys(s.Networks)) {
		all.items = append(all.items, item[api.NetworkSpec]{spec: *s.Networks[name], name: name})
	}
	return all
}

// withNames returns the secrets or configs for a rollback: those of its target, and any other whose name goes back. names has the ID of
// the object that is to have each name.
func (k kind[T, S]) withNames(d *deployment, ofTarget wanted[S], names map[string]string) (all wanted[S]) {
	var zero T
	inTarget := map[string]item[S]{}
	for _, it := range ofTarget.items {
		inTarget[strings.ToLower(objectName(it.name))] = it
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		o := k.table.Get(d.tx, names[name])
		if o == zero || !k.belongsTo(d.stack, o) { // if a service needs one that is gone, its update says so
			continue
		}
		it, isListed := inTarget[name]
		if !isListed && strings.EqualFold(k.table.Name(o), name) {
			continue
		}
		if it.staged != o.GetID() {
			it = item[S]{name: k.stackName(o), staged: o.GetID()}
			k.annotations(&it.spec).Labels = k.labels(o)
		}
		d.released[o.GetID()] = true // it was not staged, even if only a rotation has made it
		all.items = append(all.items, it)
	}
	return all
}

// toStored returns the spec of an api.StackState in the form of the store. have is the service that gets it, or nil.
func (d *deployment) toStored(portable *api.ServiceSpec, have *api.Service) (*api.ServiceSpec, error) {
	spec := portable.Copy()
	spec.Task.ForceUpdate = have.GetSpec().Task.ForceUpdate // another counter would restart the tasks
	for _, a := range slices.Concat(spec.Task.Networks, spec.Networks) {
		n := networks().named(d.tx, a.Target)
		if n == nil {
			return nil, errkind.New(errkind.Refused, "its network %q does not exist", a.Target).
				On(store.Services.Noun(), spec.Annotations.Name).WithHint("create it first")
		}
		a.Target = n.ID
	}
	return spec, nil
}

// removeNetworksBesides removes the networks that a state does not have. One stays if something else has come to use it.
func (d *deployment) removeNetworksBesides(wanted *api.StackState) error {
	k := d.networks()
	for _, n := range k.ofStack(d.tx, d.stack) {
		if wanted.Networks[strings.ToLower(n.Spec.Annotations.Name)] != nil {
			continue
		}
		if err := k.removeObject(d, n); errkind.Is(err, errkind.Refused) {
			d.unchanged(k.change(holdfast.StackChange_UNCHANGED, n))
		} else if err != nil {
			return err
		}
	}
	return nil
}

// deployInstead deploys the target of a rollback as it was. It refuses to change a mount, because the place of the data is unknown.
func (d *deployment) deployInstead(w *way, p *plan) error {
	for i := range p.services.items {
		it := &p.services.items[i]
		have := d.was.services[strings.ToLower(it.name)]
		if have == nil || d.lineage.isExact {
			continue
		}
		if other := slices.Concat(undo.OtherMounts(&have.Spec, &it.spec), undo.OtherMounts(&it.spec, &have.Spec)); len(other) > 0 {
			return errkind.New(errkind.Refused, "the rollback would change the mount at %s of service %s, and it is no longer known "+
				"whether a release has changed it", other[0].Target, it.name).On("stack", d.stack).
				WithHint("to deploy release %d with its own mounts: ctl stack rollback %s --to %[1]d", w.target.Number, d.stack)
		}
	}
	if err := d.apply(p); err != nil {
		return explainRollback(err, w.target.Number)
	}
	isChange := func(c *holdfast.StackChange) bool { return c.Action != holdfast.StackChange_UNCHANGED }
	if !d.isAutomatic() && !slices.ContainsFunc(d.changes, isChange) {
		return d.nothingToTakeBack(w.target.Number)
	}
	return nil
}
