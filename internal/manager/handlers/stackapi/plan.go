package stackapi

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

const (
	maxStackName      = 63
	defaultMaxHistory = rights.KeptReleases
	// maxDataObjects is the maximum number of secrets and configs in a stack, since each release lists them.
	maxDataObjects = 1000
)

// plan is a checked DeployRequest. It must not be changed, since a transaction may run twice.
type plan struct {
	recorded bool  // docker has deployed the stack, and only its release is written
	step     *step // what docker has done then; nil if the log no longer shows that

	stack           string
	services        wanted[api.ServiceSpec]
	networks        wanted[api.NetworkSpec]
	secrets         wanted[api.SecretSpec]
	configs         wanted[api.ConfigSpec]
	volumes         wanted[api.VolumeSpec]
	keepOthers      bool
	expect          *uint64 // number of the release that must be deployed now; nil for any
	ignoresRecorded bool    // see DeployRequest.expect_ignores_recorded
	maxHistory      int
	release         api.Release // the new release, with all that is known before the transaction

	rotatedSecrets, rotatedConfigs rotations // set by withRotations
}

// wanted lists the requested objects of one kind.
type wanted[S any] struct {
	items    []item[S]
	paths    map[string]string // path of each item in the request, by its name in lower case
	external []string          // names of objects outside of the stack, which must exist
}

// item is a requested object.
type item[S any] struct {
	spec   S // with the stack's label
	name   string
	path   string // in the request: "services[0]"
	staged string // for secrets and configs: ID of the stored object that has the data, or "" if the spec has it
}

// newPlan checks what does not depend on the store. It does not change the request.
func newPlan(r *holdfast.DeployRequest) (*plan, error) {
	if err := checkStackName(r.Name); err != nil {
		return nil, err
	}
	switch data := len(r.Secrets) + len(r.Configs); {
	case len(r.Services)+len(r.Networks)+len(r.Volumes)+data == 0:
		return nil, errkind.Field("services", "is empty, and so are networks, secrets and configs").
			On("stack", r.Name).WithHint("to remove the stack: ctl stack rm %s", r.Name)
	case data > maxDataObjects:
		return nil, tooLarge(r.Name, fmt.Sprintf("%d secrets and configs", maxDataObjects), "deploy it as several stacks",
			"has %d secrets and configs, at most %d are allowed", data, maxDataObjects)
	case !utf8.ValidString(r.Compose):
		return nil, errkind.Field("compose", "is not valid UTF-8").On("stack", r.Name)
	}
	p := &plan{stack: r.Name, keepOthers: r.KeepOthers, maxHistory: cmp.Or(int(r.MaxHistory), defaultMaxHistory)}
	if e, ok := r.Expect.(*holdfast.DeployRequest_ExpectRelease); ok {
		p.expect = &e.ExpectRelease
	}
	var errs [5]error
	p.services, errs[0] = services().newWanted(r.Name, r.Services, nil)
	p.networks, errs[1] = networks().newWanted(r.Name, r.Networks, r.ExternalNetworks)
	p.secrets, errs[2] = secrets().newWantedData(r.Name, r.Secrets, r.ExternalSecrets, r.StagedSecrets)
	p.configs, errs[3] = configs().newWantedData(r.Name, r.Configs, r.ExternalConfigs, r.StagedConfigs)
	p.volumes, errs[4] = volumes().newWanted(r.Name, r.Volumes, nil)
	return p, cmp.Or(errs[:]...)
}

// checkStackName applies the rules for service names, because the names of a stack's services begin with that of the
// stack.
func checkStackName(name string) error {
	switch {
	case name == "":
		return errcode.Empty.At("name").On("stack", "")
	case len(name) > maxStackName:
		e := errcode.NameTooLong.At("name", len(name), maxStackName)
		e.Max = fmt.Sprintf("%d characters", maxStackName)
		return e.On("stack", "")
	}
	const characters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	if strings.Trim(name, characters) != "" || strings.Trim(name, "-_") != name {
		return errcode.InvalidName.At("name", name).On("stack", "").
			WithHint("use letters and digits, with - and _ only between them")
	}
	return nil
}

// newWanted checks the names of one kind, and adds the stack's label to the specs.
func (k kind[T, S]) newWanted(stack string, specs []S, external []string) (wanted[S], error) {
	want := wanted[S]{items: make([]item[S], len(specs)), paths: map[string]string{}, external: external}
	for i, spec := range specs {
		a := k.annotations(&spec)
		path := fmt.Sprintf("%s[%d]", k.field, i)
		if a.Name == "" {
			return want, errcode.Empty.At(path+".annotations.name").On(k.table.Noun(), "")
		}
		key := strings.ToLower(a.Name)
		if other, taken := want.paths[key]; taken {
			return want, errkind.Field(path+".annotations.name", "is also the name of %s", other).
				On(k.table.Noun(), a.Name)
		}
		want.paths[key] = path
		if err := checkLabel(path, a, store.StackLabel, stack); err != nil {
			return want, err.On(k.table.Noun(), a.Name)
		}
		labels := map[string]string{store.StackLabel: stack}
		maps.Copy(labels, a.Labels)
		a.Labels = labels
		want.items[i] = item[S]{spec: spec, name: a.Name, path: path}
	}
	for i, name := range external {
		path := fmt.Sprintf("%s[%d]", k.external, i)
		if name == "" {
			return want, errcode.Empty.At(path)
		}
		if own, taken := want.paths[strings.ToLower(name)]; taken {
			return want, errkind.Field(path, "is external, but %s has the same name", own).On(k.table.Noun(), name)
		}
	}
	return want, nil
}

// checkLabel refuses a label that the server sets itself, if the request has another value for it.
func checkLabel(path string, a *api.Annotations, label, value string) *errkind.Error {
	if is, ok := a.Labels[label]; ok && is != value {
		return errkind.Field(path+".annotations.labels", "%s is %q, not %q", label, is, value).WithHint("leave the label out")
	}
	return nil
}

// newWantedData is newWanted for secrets and configs. staged maps their names to the IDs of staged
// objects.
func (k kind[T, S]) newWantedData(stack string, specs []S, external []string, staged map[string]string) (wanted[S], error) {
	want, err := k.newWanted(stack, specs, external)
	if err != nil {
		return want, err
	}
	named := map[string]bool{}
	for i := range want.items {
		it := &want.items[i]
		named[it.name] = true
		if err := checkDataName(it.path, k.annotations(&it.spec)); err != nil {
			return want, err.On(k.table.Noun(), it.name)
		}
		it.staged = staged[it.name]
		if it.staged != "" && len(*k.data.data(&it.spec)) > 0 {
			return want, errkind.Field(it.path+".data", "cannot be set together with %s", k.stagedPath(it.name)).
				On(k.table.Noun(), it.name).WithHint("leave one of them out")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(staged)) {
		if !named[name] || staged[name] == "" {
			return want, errkind.Field(k.stagedPath(name), "is empty, or does not match any %s in the request", k.table.Noun()).
				WithHint("put the spec of the %s into %s, without its data", k.table.Noun(), k.field)
		}
	}
	return want, nil
}

// checkDataName checks the stack's name for a secret or config. The name of the object is derived from it, and is
// checked when the object is created.
func checkDataName(path string, a *api.Annotations) *errkind.Error {
	if n := len(a.Name); n > maxDataName {
		e := errcode.NameTooLong.At(path+".annotations.name", n, maxDataName)
		e.Max = fmt.Sprintf("%d characters", maxDataName)
		return e
	}
	return checkLabel(path, a, nameLabel, a.Name)
}

// stagedPath returns the path in the request of the staged object's ID.
func (k kind[T, S]) stagedPath(name string) string {
	return fmt.Sprintf("%s[%q]", k.data.staged, name)
}
