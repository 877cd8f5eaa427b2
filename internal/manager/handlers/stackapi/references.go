package stackapi

import (
	"cmp"
	"fmt"
	"strings"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// reference is a place where the spec of a service refers to a network, secret or config. A
// request refers by names, a stored service by IDs.
type reference struct {
	noun string  // "network"
	path string  // in the spec: "task.networks[0].target"
	id   *string // ID, or the name in a request if there is no field for that
	name *string // nil if there is no field for the name
}

// references returns all references of a service to objects that a stack can have.
func references(spec *api.ServiceSpec) []reference {
	var all []reference
	for i, a := range spec.Task.Networks {
		all = append(all, reference{"network", fmt.Sprintf("task.networks[%d].target", i), &a.Target, nil})
	}
	for i, a := range spec.Networks {
		all = append(all, reference{"network", fmt.Sprintf("networks[%d].target", i), &a.Target, nil})
	}
	container := spec.Task.GetContainer()
	for i, r := range container.GetSecrets() {
		all = append(all, reference{
			"secret", fmt.Sprintf("task.container.secrets[%d].secret_name", i), &r.SecretID, &r.SecretName,
		})
	}
	for i, r := range container.GetConfigs() {
		all = append(all, reference{
			"config", fmt.Sprintf("task.container.configs[%d].config_name", i), &r.ConfigID, &r.ConfigName,
		})
	}
	from, ok := container.GetPrivileges().GetCredentialSpec().GetSource().(*api.Privileges_CredentialSpec_Config)
	if ok {
		all = append(all, reference{"config", "task.container.privileges.credential_spec.config", &from.Config, nil})
	}
	return all
}

// ReplaceIDs gives the references of a service or a release to networks, secrets and configs other IDs, as far as they are in the map.
func ReplaceIDs(o state.Object, ids map[string]string) {
	replace := func(id *string) { *id = cmp.Or(ids[*id], *id) }
	switch o := o.(type) {
	case *api.Service:
		for _, r := range references(&o.Spec) {
			replace(r.id)
		}
	case *api.Release:
		for _, used := range [][]api.Release_Object{o.Secrets, o.Configs} {
			for i := range used {
				replace(&used[i].ID)
			}
		}
	}
}

// requested returns the name that a request refers to.
func (r reference) requested() string {
	if r.name != nil {
		return *r.name
	}
	return *r.id
}

// resolve returns the spec of a service with IDs in place of the names that it refers to. The request must declare
// these names, as objects of the stack or as external ones, so that a wrong name never refers to an object of another
// stack.
func (d *deployment) resolve(it *item[api.ServiceSpec]) (*api.ServiceSpec, error) {
	spec := it.spec.Copy()
	for _, r := range references(spec) {
		path, name := it.path+"."+r.path, r.requested()
		to, ok := d.refs[r.noun][strings.ToLower(name)]
		switch {
		case name == "":
			return nil, errcode.Empty.At(path).On(store.Services.Noun(), it.name)
		case !ok:
			return nil, errkind.Field(path, "%s %q is neither in %[1]ss nor in external_%[1]ss of the request", r.noun, name).
				On(store.Services.Noun(), it.name).WithHint("declare the %s in the stack, or as external", r.noun)
		}
		*r.id = to.id
		if r.name != nil {
			*r.name = to.name
		}
	}
	// Keep the counter of forced updates, because resetting it would restart the tasks.
	if have := services().named(d.tx, it.name); have != nil && spec.Task.ForceUpdate == 0 {
		spec.Task.ForceUpdate = have.Spec.Task.ForceUpdate
	}
	return spec, nil
}

// maxMissing is the maximum number of missing objects in an error.
const maxMissing = 32

// findExternal looks up the objects that the request names as external. It fails if any of them does not exist.
func (d *deployment) findExternal(p *plan) error {
	var missing []*errkind.Error
	d.refs = map[string]map[string]ref{
		store.Networks.Noun(): networks().externalRefs(d.tx, p.networks, &missing),
		store.Secrets.Noun():  secrets().externalRefs(d.tx, p.secrets, &missing),
		store.Configs.Noun():  configs().externalRefs(d.tx, p.configs, &missing),
	}
	switch len(missing) {
	case 0:
		return nil
	case 1:
		return missing[0].WithHint("create it first")
	}
	all := missing[0]
	for _, e := range missing[1:min(len(missing), maxMissing)] {
		all.Msg += "; " + e.Msg
	}
	if more := len(missing) - maxMissing; more > 0 {
		all.Msg += fmt.Sprintf("; and %d more", more)
	}
	return all.WithHint("create them first")
}

// externalRefs looks up the external objects of a kind, and adds an error for each that is missing.
func (k kind[T, S]) externalRefs(tx store.ReadTx, want wanted[S], missing *[]*errkind.Error) map[string]ref {
	var zero T
	found := map[string]ref{}
	for i, name := range want.external {
		if o := k.named(tx, objectName(name)); o != zero {
			found[strings.ToLower(name)] = ref{id: o.GetID(), name: k.table.Name(o)}
			continue
		}
		*missing = append(*missing, errkind.Field(
			fmt.Sprintf("%s[%d]", k.external, i), "%s %q is external and does not exist", k.table.Noun(), name))
	}
	return found
}
