package stackapi

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// Recorded is the store of a cluster whose stacks others deploy.
type Recorded interface {
	Root() store.ReadTx
	Update(ctx context.Context, fn func(*store.Tx) error) (store.Result, error)
}

// allStacks returns the names of all stacks that have objects or releases.
func allStacks(tx store.ReadTx) []string {
	names := map[string]bool{}
	add := func(name string) { names[name] = true }
	services().count(tx, add)
	networks().count(tx, add)
	secrets().count(tx, add)
	configs().count(tx, add)
	for r := range find(tx, store.Releases, store.All()) {
		add(r.Annotations.Labels[store.StackLabel])
	}
	return slices.Sorted(maps.Keys(names))
}

// Record writes the present state of a stack as a release, as if Deploy had made it from a request. It writes nothing if that is the deployed release
// already, or if that is newer than the revision of the last change, unless this is 0. If the stack has no objects anymore, its release becomes an
// uninstalled one. It changes nothing but releases.
func Record(ctx context.Context, s Recorded, stack string, changed uint64) error {
	write, err := prepareRecord(s.Root(), stack, changed)
	if write != nil {
		_, err = s.Update(ctx, write)
	}
	return err
}

// prepareRecord returns the transaction of Record, or nil if there is nothing to write.
func prepareRecord(tx store.ReadTx, stack string, changed uint64) (write func(*store.Tx) error, err error) {
	deployed := readReleases(tx, stack).deployed()
	if changed != 0 && deployed.GetMeta().CreatedVersion.Index > changed {
		return nil, nil
	}
	rec := &recording{tx: tx, stack: stack, request: &holdfast.DeployRequest{Name: stack}, since: deployed.GetMeta().CreatedVersion.Index}
	rec.readAll()
	if rec.objects == 0 {
		if deployed == nil {
			return nil, nil
		}
		return func(tx *store.Tx) error { return markUninstalled(tx, stack) }, nil
	}
	release, err := newRelease(rec.request)
	if err != nil {
		return nil, err
	}
	release.Secrets, release.Configs = rec.secrets, rec.configs
	if sameRelease(deployed, &release) {
		return nil, nil
	}
	changes, err := rec.changes(deployed)
	if err != nil {
		return nil, err
	}
	p := &plan{stack: stack, maxHistory: defaultMaxHistory, recorded: true}
	if log, ok := store.LogOf(tx); ok && deployed != nil {
		p.step = dockerStep(log, stack, deployed.Meta.CreatedVersion.Index, takeSnapshot(tx, stack))
	}
	return func(tx *store.Tx) error {
		d := newDeployment(tx, stack)
		if changed != 0 && d.releases.deployed().GetID() != deployed.GetID() { // somebody has deployed the stack meanwhile
			return nil
		}
		d.request, d.changes = state.Request{Caller: rec.newest.SpecActor, Message: rec.newest.SpecMessage}, changes
		r := release
		r.Failure = plainText(strings.Join(rec.failures, "; "))
		r.Recorded = !store.Verbatim(tx)
		// The stack still has what an atomic release has deployed, so the promise to take that back must not end here.
		replaced := d.releases.deployed()
		r.Atomic = replaced.GetAtomic() && replaced.SucceededAt == nil
		return d.writeRelease(p, &r)
	}, nil
}

func markUninstalled(tx *store.Tx, stack string) error {
	now := readReleases(tx, stack).deployed()
	if now == nil || size(tx, stack, nil) > 0 {
		return nil
	}
	now = now.Copy()
	now.Uninstalled = true
	_, err := store.Releases.Update(tx, now)
	return err
}

// recording makes a request from the stored objects of a stack.
type recording struct {
	tx      store.ReadTx
	stack   string
	request *holdfast.DeployRequest
	since   uint64 // the revision of the deployed release

	failures         []string
	secrets, configs []api.Release_Object
	objects          int
	newest           api.Meta // of the object whose spec changed last
}

func (r *recording) readAll() {
	external := map[string]map[string]bool{"network": {}, "secret": {}, "config": {}}
	for _, o := range recorded(r, services()) {
		spec := r.deployedSpec(o).Copy()
		spec.Task.ForceUpdate = 0 // a restart of the tasks is no other release
		for _, ref := range references(spec) {
			name, own := r.referred(ref)
			if !own {
				external[ref.noun][name] = true
			}
			if ref.name == nil {
				*ref.id = name
			} else {
				*ref.id, *ref.name = "", name
			}
		}
		r.request.Services = append(r.request.Services, *spec)
	}
	for _, o := range recorded(r, networks()) {
		r.request.Networks = append(r.request.Networks, o.Spec)
	}
	r.request.Secrets, r.secrets = recordedData(r, secrets())
	r.request.Configs, r.configs = recordedData(r, configs())
	r.request.ExternalNetworks = slices.Sorted(maps.Keys(external["network"]))
	r.request.ExternalSecrets = slices.Sorted(maps.Keys(external["secret"]))
	r.request.ExternalConfigs = slices.Sorted(maps.Keys(external["config"]))
}

// deployedSpec returns the spec of a service, or else the one that Docker's clients have given it since the last release, if that was
// rolled back already. The release has then failed, just as if the failure had taken longer than its recording.
func (r *recording) deployedSpec(o *api.Service) *api.ServiceSpec {
	log, hasLog := store.LogOf(r.tx)
	failedAt := o.PreviousSpecVersion.GetIndex()
	if !hasLog || !progress.WasRolledBack(o) || failedAt <= r.since {
		return &o.Spec
	}
	for revision := range log.ThroughDocker(failedAt - 1) {
		then, _ := log.SpecAt(store.Services.AnyTable, o.ID, failedAt)
		failed, isKnown := then.(*api.Service)
		if !isKnown || revision.Revision != failedAt {
			break
		}
		r.failures = append(r.failures, fmt.Sprintf("service %s: %s", o.Spec.Annotations.Name, o.UpdateStatus.GetMessage()))
		return &failed.Spec
	}
	return &o.Spec
}

// recorded returns the stack's objects of a kind, sorted by name.
func recorded[T kinds.Typed[T], S any](r *recording, k kind[T, S]) []T {
	all := k.ofStack(r.tx, r.stack)
	slices.SortFunc(all, func(a, b T) int { return strings.Compare(k.stackName(a), k.stackName(b)) })
	for _, o := range all {
		if m := o.GetMeta(); m.SpecVersion.Index > r.newest.SpecVersion.Index {
			r.newest = m
		}
	}
	r.objects += len(all)
	return all
}

// recordedData returns the stack's secrets or configs without their data, in the form of a request and of a release. It leaves out those
// that no service uses: docker stack deploy does not remove what only earlier releases had.
func recordedData[T kinds.Typed[T], S any](r *recording, k kind[T, S]) (specs []S, used []api.Release_Object) {
	all := slices.DeleteFunc(recorded(r, k), func(o T) bool {
		return len(r.request.Services) > 0 && !inService(r.tx, k.data.users(o.GetID()))
	})

	// While the update after a rotation goes on, two objects with one name are in use. A request can name only the one that specs ask for.
	rank := func(o T) uint64 {
		for s := range find(r.tx, store.Services, k.data.users(o.GetID())) {
			if kinds.UsesData(&s.Spec.Task, o.GetID()) {
				return o.GetMeta().CreatedVersion.Index
			}
		}
		return 0
	}
	slices.SortStableFunc(all, func(a, b T) int {
		if order := strings.Compare(k.stackName(a), k.stackName(b)); order != 0 {
			return order
		}
		return cmp.Compare(rank(b), rank(a))
	})

	for _, o := range slices.CompactFunc(all, func(a, b T) bool { return k.stackName(a) == k.stackName(b) }) {
		spec, name := *k.spec(o), k.stackName(o)
		labels := maps.Clone(k.labels(o))
		delete(labels, nameLabel)
		*k.annotations(&spec), *k.data.data(&spec) = api.Annotations{Name: name, Labels: labels}, nil
		specs = append(specs, spec)
		used = append(used, api.Release_Object{ID: o.GetID(), ObjectName: k.table.Name(o), Name: name})
	}
	return specs, used
}

// referred returns the name of the object that a stored service refers to, and whether it belongs to the stack.
func (r *recording) referred(ref reference) (name string, own bool) {
	switch ref.noun {
	case store.Secrets.Noun():
		return secrets().referred(r, ref)
	case store.Configs.Noun():
		return configs().referred(r, ref)
	}
	return networks().referred(r, ref)
}

func (k kind[T, S]) referred(r *recording, ref reference) (name string, own bool) {
	var zero T
	o := k.table.Get(r.tx, *ref.id)
	switch {
	case o == zero:
		return ref.requested(), false
	case !k.belongsTo(r.stack, o):
		return k.table.Name(o), false
	}
	return k.stackName(o), true
}

// changes returns how the stack differs from its deployed release, which may be nil.
func (r *recording) changes(deployed *api.Release) ([]*holdfast.StackChange, error) {
	before := &holdfast.DeployRequest{}
	if deployed != nil {
		var err error
		if before, err = deployedRequest(deployed); err != nil {
			return nil, err
		}
	}
	ids := func(used []api.Release_Object) func(string) string {
		byName := objectIDs(used)
		return func(name string) string { return byName[name] }
	}
	none := func(string) string { return "" }
	return slices.Concat(
		services().changes(before.Services, r.request.Services, none, none),
		networks().changes(before.Networks, r.request.Networks, none, none),
		secrets().changes(before.Secrets, r.request.Secrets, ids(deployed.GetSecrets()), ids(r.secrets)),
		configs().changes(before.Configs, r.request.Configs, ids(deployed.GetConfigs()), ids(r.configs)),
	), nil
}

// changes compares specs by name. An object with another ID has other data.
func (k kind[T, S]) changes(before, after []S, oldID, newID func(name string) string) []*holdfast.StackChange {
	var all []*holdfast.StackChange
	add := func(action holdfast.StackChange_Action, name string) {
		all = append(all, &holdfast.StackChange{Action: action, Kind: k.table.Kind(), Name: name})
	}
	old := map[string]*S{}
	for i := range before {
		old[k.annotations(&before[i]).Name] = &before[i]
	}
	for i := range after {
		name := k.annotations(&after[i]).Name
		switch was := old[name]; {
		case was == nil:
			add(holdfast.StackChange_CREATED, name)
		case oldID(name) != newID(name), !k.wrap(was).Equal(k.wrap(&after[i])):
			add(holdfast.StackChange_UPDATED, name)
		}
		delete(old, name)
	}
	for name := range old {
		add(holdfast.StackChange_REMOVED, name)
	}
	return all
}
