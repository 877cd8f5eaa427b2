package stackapi

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/handlers/stackapi/internal/undo"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/versionrecord"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// snapshot is the stored objects of a stack at one moment. All names are in lower case.
type snapshot struct {
	tx               store.ReadTx            // for tasks, and for the objects outside of the stack
	services         map[string]*api.Service // by name
	networks         map[string]*api.Network // by ID, including those that stay only for their tasks
	secrets, configs map[string]string       // the IDs of the objects, by their names
}

func newSnapshot(tx store.ReadTx) *snapshot {
	return &snapshot{
		tx: tx, services: map[string]*api.Service{}, networks: map[string]*api.Network{},
		secrets: map[string]string{}, configs: map[string]string{},
	}
}

func takeSnapshot(tx store.ReadTx, stack string) *snapshot {
	s := newSnapshot(tx)
	for _, o := range services().ofStack(tx, stack) {
		s.add(o)
	}
	for o := range find(tx, store.Networks, store.ByStack(stack)) {
		s.add(o)
	}
	for _, o := range secrets().ofStack(tx, stack) {
		s.add(o)
	}
	for _, o := range configs().ofStack(tx, stack) {
		s.add(o)
	}
	for _, o := range s.services {
		s.addNamesIn(&o.Spec)
	}
	return s
}

// add adds an object of the stack. A secret or config that has a spare name is of no interest.
func (s *snapshot) add(object any) {
	switch o := object.(type) {
	case *api.Service:
		s.services[strings.ToLower(o.Spec.Annotations.Name)] = o
	case *api.Network:
		s.networks[o.ID] = o
	case *api.Secret:
		secrets().addName(s.secrets, o)
	case *api.Config:
		configs().addName(s.configs, o)
	}
}

func (k kind[T, S]) addName(names map[string]string, o T) {
	if name := k.table.Name(o); strings.EqualFold(name, objectName(k.stackName(o))) {
		names[strings.ToLower(name)] = o.GetID()
	}
}

// addNamesIn adds the names of the secrets and configs that a spec refers to. They may be external.
func (s *snapshot) addNamesIn(spec *api.ServiceSpec) {
	for _, r := range spec.Task.GetContainer().GetSecrets() {
		secrets().lookUp(s.tx, s.secrets, r.SecretName)
	}
	for _, r := range spec.Task.GetContainer().GetConfigs() {
		configs().lookUp(s.tx, s.configs, r.ConfigName)
	}
}

func (k kind[T, S]) lookUp(tx store.ReadTx, names map[string]string, name string) {
	var zero T
	name = strings.ToLower(name)
	if names[name] != "" {
		return
	}
	if o := k.named(tx, name); o != zero {
		names[name] = o.GetID()
	}
}

// hasSameVersions reports whether no spec has changed between two snapshots.
func (s *snapshot) hasSameVersions(o *snapshot) bool {
	sameService := func(a, b *api.Service) bool { return a.Meta.SpecVersion.Index == b.Meta.SpecVersion.Index }
	sameNetwork := func(a, b *api.Network) bool { return a.Meta.Version.Index == b.Meta.Version.Index }
	return maps.EqualFunc(s.services, o.services, sameService) && maps.EqualFunc(s.networks, o.networks, sameNetwork) &&
		maps.Equal(s.secrets, o.secrets) && maps.Equal(s.configs, o.configs)
}

// state returns the specs as they are stored.
func (s *snapshot) state() *api.StackState {
	state := &api.StackState{
		Services: map[string]*api.ServiceSpec{}, Networks: map[string]*api.NetworkSpec{}, Secrets: s.secrets, Configs: s.configs,
	}
	for name, o := range s.services {
		state.Services[name] = s.portable(&o.Spec)
	}
	for _, o := range s.networks {
		if !o.PendingDelete {
			state.Networks[strings.ToLower(o.Spec.Annotations.Name)] = &o.Spec
		}
	}
	return state
}

// portable returns a copy of a spec in the form of an api.StackState.
func (s *snapshot) portable(stored *api.ServiceSpec) *api.ServiceSpec {
	spec := stored.Copy()
	spec.Task = *servicespec.WithoutCredentials(&spec.Task)
	spec.Task.ForceUpdate = 0 // a restart cannot be taken back
	for _, a := range slices.Concat(spec.Task.Networks, spec.Networks) {
		n := s.networks[a.Target]
		if n == nil {
			n = store.Networks.Get(s.tx, a.Target)
		}
		a.Target = cmp.Or(strings.ToLower(n.GetSpec().Annotations.Name), a.Target)
	}
	return spec
}

// working returns the specs that have worked for the services whose updates have failed or were not promoted.
func (s *snapshot) working(log store.Log) map[string]*api.ServiceSpec {
	found := map[string]*api.ServiceSpec{}
	for name, o := range s.services {
		if spec, isEarlier := rules.WorkingSpec(s.tx, log, o); isEarlier {
			found[name] = s.portable(&spec)
		}
	}
	return found
}

// isStable reports whether all services work with the specs that their users have given them. After the automatic rollback of a single
// service, the stack has only a part of a release.
func (s *snapshot) isStable(at time.Time) bool {
	for _, o := range s.services {
		// A service has no stored verdict until its first change after a takeover or an upgrade.
		v := o.Verdict
		if v == nil {
			v = versionrecord.VerdictOf(s.tx, o, at)
		}

		// A failed update that has recovered cannot converge while its pause holds back a rotation.
		hasRecovered := v.GetCause() == api.Verdict_RECOVERED && v.StableAt != nil
		works := v.GetState() == api.Verdict_STABLE && (v.Converged || hasRecovered || progress.WantsNoTasks(o))
		if servicespec.IsJob(&o.Spec) {
			works = o.Spec.Schedule != nil || servicespec.LastJobRun(o).GetOutcome() == api.JobRun_COMPLETE
		}
		if !works || progress.WasTakenBack(o) {
			return false
		}
	}
	return len(s.services) > 0
}

// hasRunWith reports whether a service may have written to a mount of its spec. Without any task, nobody knows that it has not.
func (s *snapshot) hasRunWith(service string, m *api.Mount) bool {
	o := s.services[service]
	if o == nil {
		return false
	}
	hasTasks := false
	for t := range find(s.tx, store.Tasks, store.ByServiceID(o.ID)) {
		if hasRun := t.RunningAt != nil || task.Complete(t); hasRun && undo.HasMount(t.Spec.GetContainer(), m) {
			return true
		}
		hasTasks = true
	}
	return !hasTasks
}
