package stackapi

import (
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/wire/fielddiff"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// maxPasses is how often services that wait for changes of others are tried.
const maxPasses = 8

// deployment is a deployment or a removal of a stack, inside its transaction.
type deployment struct {
	tx      *store.Tx
	stack   string
	request state.Request // caller and message
	differ  fielddiff.Differ
	dryRun  bool

	// The state when the transaction began.
	releases    releases
	released    map[string]bool // IDs of the secrets and configs that a release uses
	ownServices map[string]bool // IDs of the stack's services
	unpromoted  bool            // the deployed release is pending, and a spec of it has not been promoted
	hadStopped  bool            // one of the services was stopped

	lineage *lineage
	was     *snapshot // the stack when the transaction began; nil for a removal

	// For a rollback: the release that it returns to. The other fields are set only if it takes changes back.
	rollbackOf     uint64
	takesBack      *api.ReleaseChanges
	target, result objectSet // that release, and the stack after the rollback

	// For a deployment from files: the fields of DeployResponse with these names.
	keptRotations, undoneRotations []string
	collisions                     []*holdfast.NameCollision

	// The fields of DeployResponse with these names.
	started bool
	stopped []string

	// refs holds the objects that services may refer to, by the noun of their kind, then by their name in lower case.
	refs map[string]map[string]ref

	// The changes so far.
	changes []*holdfast.StackChange
	renamed map[string]renamed // secrets and configs that gave their name to another one, by ID
	updates []objectUpdate     // for a reply that has the fields
	gone    []*api.Service     // the services that were removed
	written int                // number of objects that the transaction changes
	bytes   int                // size of the objects that it creates and updates
	release uint64             // number of the release that is deployed at the end
}

// ref identifies an object that a service may refer to.
type ref struct{ id, name string }

// renamed is the change of an object's name.
type renamed struct {
	from   string
	change *holdfast.StackChange
}

// objectUpdate is an object before and after its update.
type objectUpdate struct {
	change        *holdfast.StackChange
	before, after *entry
}

func newDeployment(tx *store.Tx, stack string) *deployment {
	d := &deployment{
		tx: tx, stack: stack, releases: readReleases(tx, stack), ownServices: map[string]bool{}, renamed: map[string]renamed{},
	}
	d.released = usedBy(d.releases)
	d.lineage = newLineage(tx, stack, d.releases, store.Verbatim(tx) || rules.Follows(tx) != "")
	for o := range find(tx, store.Services, store.ByStack(stack)) {
		d.ownServices[o.ID] = true
		d.hadStopped = d.hadStopped || progress.IsStopped(o)
		d.unpromoted = d.unpromoted || isUnpromoted(tx, d.releases.deployed(), o)
	}
	return d
}

// applyRequest is apply for the plan of a client's request. It also finds out what the client must tell or ask its user.
func (d *deployment) applyRequest(p *plan) error {
	p = p.withRotations(d.tx, d.releases)
	d.keptRotations = slices.Concat(p.rotatedSecrets.kept, p.rotatedConfigs.kept)
	d.undoneRotations = slices.Concat(p.rotatedSecrets.undone, p.rotatedConfigs.undone)
	for _, id := range slices.Concat(p.rotatedSecrets.successors, p.rotatedConfigs.successors) {
		d.released[id] = true // it was not staged
	}
	if !d.dryRun {
		return d.apply(p)
	}

	before := findCollisions(d.tx, d.stack)
	if err := d.apply(p); err != nil {
		return err
	}
	d.collisions = newCollisions(before, findCollisions(d.tx, d.stack))
	return nil
}

// apply makes the stack's objects match a plan, and writes the release. It first removes services that are not
// wanted, which frees their ports. Objects that services refer to are created before the services, and removed after
// them.
func (d *deployment) apply(p *plan) error {
	r, source := p.release, rules.Declared
	if r.RollbackOf != 0 {
		source = rules.Earlier
	}
	for _, step := range []func() error{
		func() error {
			return d.releases.checkExpected(d.stack, d.releases.expectation(p.expect, p.ignoresRecorded))
		},
		func() error { return d.checkAtomic(&r) },
		func() error { return d.findExternal(p) },
		func() error { return services().removeOthers(d, p.services, p.keepOthers) },
		func() error { return d.applyNetworks(p.networks) },
		func() (err error) { r.Secrets, err = secrets().applyData(d, p.secrets); return err },
		func() (err error) { r.Configs, err = configs().applyData(d, p.configs); return err },
		func() error { return d.applyVolumes(p.volumes, source) },
		func() error { return d.applyServices(p.services, source) },
		func() error { return d.networks().removeOthers(d, p.networks, p.keepOthers) },
		func() error { return d.retry(p.services) },
		func() error {
			r.Secrets, r.Configs = append(r.Secrets, p.rotatedSecrets.replaced...), append(r.Configs, p.rotatedConfigs.replaced...)
			return d.writeRelease(p, &r)
		},
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// checkAtomic refuses a deployment that is to be taken back if it fails, where the managers do not find out whether it does.
func (d *deployment) checkAtomic(r *api.Release) error {
	if !r.Atomic || allocator.Enabled(d.tx) {
		return nil
	}
	return errkind.New(errkind.Refused, "the deployment cannot be atomic, because the cluster's controllers are disabled").
		On("stack", d.stack).
		WithHint("deploy it without --atomic, or enable the controllers: ctl cluster update --controllers")
}

// applyNetworks creates the wanted networks that do not exist.
func (d *deployment) applyNetworks(want wanted[api.NetworkSpec]) error {
	for i := range want.items {
		it := &want.items[i]
		o, err := d.revive(it.path, &it.spec)
		if err == nil && o == nil {
			o, err = d.networks().applyObject(d, it.path, &it.spec)
		}
		if err != nil {
			return err
		}
		d.refs[store.Networks.Noun()][strings.ToLower(it.name)] = ref{id: o.ID, name: it.name}
	}
	return nil
}

// applyServices creates or updates the wanted services.
func (d *deployment) applyServices(want wanted[api.ServiceSpec], source rules.Source) error {
	resolved := slices.Clone(want.items)
	for i := range resolved {
		spec, err := d.resolve(&resolved[i])
		if err != nil {
			return err
		}
		resolved[i].spec = *spec
	}
	return d.applyResolved(resolved, source)
}

// applyResolved creates or updates services whose specs refer to IDs. It tries a service that is refused again after the others,
// since one of these may release the port that it needs, or no longer depend on it. (Two services cannot exchange their ports.)
func (d *deployment) applyResolved(waiting []item[api.ServiceSpec], source rules.Source) error {
	k := d.servicesFrom(source)
	for pass := 1; len(waiting) > 0; pass++ {
		var later []item[api.ServiceSpec]
		var refused error
		for _, it := range waiting {
			_, err := k.applyObject(d, it.path, &it.spec)
			switch {
			case errkind.Is(err, errkind.Refused):
				later = append(later, it)
				if refused == nil {
					refused = err
				}
			case err != nil:
				return err
			}
		}
		if len(later) == len(waiting) || len(later) > 0 && pass == maxPasses {
			return refused
		}
		waiting = later
	}
	return nil
}

// servicesFrom describes services with specs from a source.
func (d *deployment) servicesFrom(source rules.Source) kind[*api.Service, api.ServiceSpec] {
	k := servicesFrom(source)
	if source != rules.Earlier {
		return k
	}
	create, update := k.create, k.update
	k.create = func(tx *store.Tx, spec *api.ServiceSpec) (*api.Service, error) {
		return create(tx, d.withEarlierCredentials(spec))
	}
	k.update = func(tx *store.Tx, id string, version *api.Version, spec *api.ServiceSpec) (*api.Service, error) {
		s, err := update(tx, id, version, d.withEarlierCredentials(spec))
		if err != nil {
			return s, err
		}
		return d.forgetFailedSpec(s)
	}
	return k
}

// applyObject creates an object, or updates it if it differs from the wanted spec. path is the path of the spec in
// the request.
func (k kind[T, S]) applyObject(d *deployment, path string, want *S) (T, error) {
	var zero T
	name := k.annotations(want).Name
	have := k.named(d.tx, name)
	switch {
	case have == zero:
		if err := d.checkRoom(); err != nil {
			return zero, err
		}
		o, err := k.create(d.tx, want)
		if err != nil {
			return zero, within(err, path, k.table.Noun(), name)
		}
		change := k.change(holdfast.StackChange_CREATED, o)
		d.wrote(change, o)
		if d.dryRun && k.data == nil { // a secret or config has no fields but its data
			d.updates = append(d.updates, objectUpdate{change, &entry{object: k.wrap(new(S))}, k.storedEntry(names{tx: d.tx}, o)})
		}
		return o, nil
	case !k.belongsTo(d.stack, have):
		return zero, k.nameTaken(path, have)
	case k.wrap(k.spec(have)).Equal(k.wrap(want)):
		d.unchanged(k.change(holdfast.StackChange_UNCHANGED, have))
		return have, nil
	}
	return k.updateObject(d, path, have, want, have)
}

// updateObject replaces the spec of an object. The reply to a dry run has the differences from the object before.
func (k kind[T, S]) updateObject(d *deployment, path string, have T, want *S, before T) (T, error) {
	var zero T
	if err := d.checkRoom(); err != nil {
		return zero, err
	}
	was := have.GetMeta().Version
	o, err := k.update(d.tx, have.GetID(), &was, want)
	if err != nil {
		return zero, within(err, path, k.table.Noun(), k.table.Name(have))
	}
	if o.GetMeta().Version.Index == was.Index { // the specs are equivalent
		d.unchanged(k.change(holdfast.StackChange_UNCHANGED, o))
		return o, nil
	}
	change := k.change(k.stagedOr(d, have, holdfast.StackChange_UPDATED), o)
	d.wrote(change, o)
	if (d.dryRun || d.takesBack != nil) && change.Action == holdfast.StackChange_UPDATED {
		n := names{tx: d.tx}
		d.updates = append(d.updates, objectUpdate{change, k.storedEntry(n, before), k.storedEntry(n, o)})
	}
	return o, nil
}

// removeOthers removes the stack's objects of a kind that are not wanted. It keeps them if keep is set, or if the
// request names them as external.
func (k kind[T, S]) removeOthers(d *deployment, want wanted[S], keep bool) error {
	external := map[string]bool{}
	for _, name := range want.external {
		external[strings.ToLower(name)] = true
	}
	for _, o := range k.ofStack(d.tx, d.stack) {
		name := strings.ToLower(k.table.Name(o))
		switch _, wanted := want.paths[name]; {
		case wanted:
		case external[name], keep:
			d.unchanged(k.change(holdfast.StackChange_UNCHANGED, o))
		default:
			if err := k.removeObject(d, o); err != nil {
				return err
			}
		}
	}
	return nil
}

// removeObject removes an object of the stack.
func (k kind[T, S]) removeObject(d *deployment, o T) error {
	if err := d.checkRoom(); err != nil {
		return err
	}
	if s, isService := any(o).(*api.Service); isService {
		d.gone = append(d.gone, s)
	}
	if _, err := k.remove(d.tx, o.GetID()); err != nil {
		return within(err, "", k.table.Noun(), k.table.Name(o))
	}
	if r, ok := d.renamed[o.GetID()]; ok { // for the transaction, both changes are one
		r.change.Action, r.change.Name, r.change.Fields = holdfast.StackChange_REMOVED, r.from, nil
		return nil
	}
	d.wrote(k.change(holdfast.StackChange_REMOVED, o), o)
	return nil
}

// unchanged adds an object to the reply that the transaction does not change.
func (d *deployment) unchanged(c *holdfast.StackChange) { d.changes = append(d.changes, c) }

// wrote adds an object to the reply that the transaction changes.
func (d *deployment) wrote(c *holdfast.StackChange, o state.Object) {
	d.changes = append(d.changes, c)
	d.written++
	if c.Action != holdfast.StackChange_REMOVED {
		d.bytes += o.Size()
	}
	if d.dryRun && c.Action == holdfast.StackChange_CREATED {
		c.ID = "" // the actual deployment will make another one
	}
}

// checkRoom fails if the transaction cannot change another object.
func (d *deployment) checkRoom() error {
	if d.written < store.MaxOperations {
		return nil
	}
	return tooLarge(d.stack, fmt.Sprintf("%d objects", store.MaxOperations), hintParts,
		"more than %d objects would change, including the release", store.MaxOperations)
}
