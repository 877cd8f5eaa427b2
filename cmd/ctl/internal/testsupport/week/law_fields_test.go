package week

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// fieldsWithoutEdits returns why no edit changes a field.
func fieldsWithoutEdits() map[string]string {
	const (
		notInFiles = "a Compose file cannot set it"
		noFlag     = "ctl service update has no flag for it"
		optIn      = "a file sets it only with x-holdfast-container-options"
		drawn      = "it is drawn with the stack"
	)
	return map[string]string{
		"Annotations.Name":                     "a service cannot be renamed",
		"Annotations.Indices":                  notInFiles,
		"Networks":                             "Task.Networks has replaced it",
		"DependsOn":                            drawn,
		"Schedule":                             "only a job has a schedule, and the edits are for services that keep running",
		"Update.Canary":                        drawn,
		"Update.PromoteAfter":                  "it would end the canary stage that an abort needs",
		"Rollback.Canary":                      notInFiles,
		"Rollback.PromoteAfter":                notInFiles,
		"Rollback.ProgressDeadline":            notInFiles,
		"Task.ForceUpdate":                     "the laws leave it out",
		"Task.ResourceReferences":              notInFiles,
		"Task.Placement.Platforms":             notInFiles,
		"Task.Resources.SwapBytes":             notInFiles,
		"Task.Resources.MemorySwappiness":      notInFiles,
		"Task.Resources.Limits.Generic":        "generic resources can only be reserved",
		"Task.Resources.Reservations.Generic":  "the simulated engines have no generic resources",
		"Container.Groups":                     optIn,
		"Container.OpenStdin":                  noFlag,
		"Container.PullOptions.RegistryAuth":   "clients cannot read credentials",
		"Container.Privileges.SelinuxContext":  notInFiles,
		"Container.Privileges.Seccomp.Mode":    notInFiles,
		"Container.Privileges.Seccomp.Profile": notInFiles,
		"Container.Privileges.Apparmor.Mode":   notInFiles,
		"Container.Privileges.NoNewPrivileges": optIn,
	}
}

// leaves adds the values of a message's fields to all, by their paths. Lists, maps and well-known types are leaves.
func leaves(all map[string]any, path string, v reflect.Value) {
	if v.Kind() == reflect.Pointer && v.Type().Elem().PkgPath() == reflect.TypeFor[api.Service]().PkgPath() {
		if v.IsNil() {
			v = reflect.New(v.Type().Elem())
		}
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct {
		all[path] = v.Interface()
		return
	}
	for i := range v.NumField() {
		if name := v.Type().Field(i).Name; !strings.HasPrefix(name, "XXX_") {
			leaves(all, strings.TrimPrefix(path+"."+name, "."), v.Field(i))
		}
	}
}

func fieldsOf(spec *api.ServiceSpec) map[string]any {
	all := map[string]any{}
	leaves(all, "", reflect.ValueOf(spec))
	leaves(all, "Container", reflect.ValueOf(spec.Task.GetContainer()))
	return all
}

// The three forms of each edit give the same spec, and each field of a spec has an edit or a reason why it has none.
func TestEditsCoverTheSpec(t *testing.T) {
	edited := map[string]bool{}
	synctest.Test(t, func(t *testing.T) {
		s := newStory(t, 0)
		for _, e := range allEdits() {
			before, after := s.editInAllForms(e)
			if before.Equal(after) {
				t.Errorf("%s changes nothing", e.flags)
			}
			old := fieldsOf(before)
			for path, value := range fieldsOf(after) {
				edited[path] = edited[path] || !reflect.DeepEqual(value, old[path])
			}
		}
	})
	reasons := fieldsWithoutEdits()
	for _, path := range slices.Sorted(maps.Keys(edited)) {
		hasReason := reasons[path] != "" || reasons[path[:max(0, strings.LastIndex(path, "."))]] != ""
		if hasReason == edited[path] {
			t.Errorf("the field %s needs either an edit or a reason; it has an edit: %t", path, edited[path])
		}
	}
}

// editInAllForms makes an edit to a plain service in each of its forms, and returns the spec before and after.
func (s *story) editInAllForms(e edit) (before, after *api.ServiceSpec) {
	deploy := func(edits map[edit]int) *api.ServiceSpec {
		s.stack.services = map[string]*fileService{"db": {edits: edits}}
		s.succeed("stack deploy --yes -d -c - shop", s.render())
		return s.specs()["shop_db"]
	}
	after = deploy(map[edit]int{e: 2})
	for _, way := range []door{throughCtl, throughDocker} {
		before = deploy(nil)
		s.editByHand(way, "db", e, 2)
		got := s.specs()["shop_db"]
		got.Annotations.Labels[kinds.ImageLabel] = after.Annotations.Labels[kinds.ImageLabel] // only a deployment sets it
		if diff := s.differences(specs{"shop_db": after}, specs{"shop_db": got}); diff != "" {
			s.t.Errorf("%s differs through %s from its form in a file:\n%s", e.flags, way, diff)
		}
	}
	return before, after
}
