package undo

import (
	"cmp"
	"fmt"
	"path"
	"reflect"
	"strings"

	"holdfast/api"
	"holdfast/internal/model/servicespec"
)

// mergeList treats each entry of a list as a field, if its entries have keys. A list such as a command is one value.
func (v versions) mergeList(name string) reflect.Value {
	var keys []string
	groups := map[string]*versions{}
	empty := reflect.Zero(v.before.Type())
	add := func(list reflect.Value, to func(*versions) *reflect.Value) (hasKeys bool) {
		for _, entry := range list.Seq2() {
			key, ok := keyOf(name, entry.Interface())
			if !ok {
				return false
			}
			if groups[key] == nil {
				keys, groups[key] = append(keys, key), &versions{empty, empty, empty}
			}
			*to(groups[key]) = reflect.Append(*to(groups[key]), entry)
		}
		return true
	}
	hasKeys := add(v.before, func(g *versions) *reflect.Value { return &g.before }) &&
		add(v.now, func(g *versions) *reflect.Value { return &g.now }) &&
		add(v.after, func(g *versions) *reflect.Value { return &g.after })
	if !hasKeys {
		return v.before
	}

	merged := empty
	for _, key := range keys {
		g := groups[key]
		chosen := g.before
		if same(name, g.before, g.after) || holdsData(empty) && !same(name, g.after, g.now) {
			chosen = g.now
		}
		merged = reflect.AppendSlice(merged, chosen)
	}
	return merged
}

// holdsData reports whether the later value of a list's entry wins over a rollback.
func holdsData(list reflect.Value) bool {
	switch list.Interface().(type) {
	case []*api.Mount, []*api.SecretReference, []*api.ConfigReference:
		return true
	}
	return false
}

// keyOf returns what identifies an entry in a list with a name. Entries with the same key count as one.
func keyOf(list string, entry any) (key string, ok bool) {
	switch e := entry.(type) {
	case *api.Mount:
		return mountKey(e), true
	case *api.SecretReference:
		return cmp.Or(e.GetFile().GetName(), e.GetSecretName()), true
	case *api.ConfigReference:
		return cmp.Or(e.GetFile().GetName(), e.GetConfigName()), true
	case *api.NetworkAttachmentConfig:
		return e.GetTarget(), true
	case *api.PortConfig: // two entries must not publish the same port
		if e.GetPublishedPort() != 0 {
			return fmt.Sprint(e.Protocol, " at ", e.PublishedPort), true
		}
		return fmt.Sprint(e.GetProtocol(), " to ", e.GetTargetPort()), true
	case *api.ContainerSpec_Ulimit:
		return e.GetName(), true
	case *api.Dependency:
		return strings.ToLower(e.GetService()), true
	case string:
		return keyOfText(list, e)
	}
	return "", false
}

func keyOfText(list, text string) (key string, ok bool) {
	switch list {
	case "Env":
		key, _, _ = strings.Cut(text, "=")
	case "Hosts": // the names follow the address
		_, key, _ = strings.Cut(text, " ")
	case "Constraints": // no node could meet two that ask for different values of one property
		key, _, _ = strings.Cut(strings.ReplaceAll(text, " ", ""), "==")
	case "Groups", "CapabilityAdd", "CapabilityDrop":
		key = text
	default:
		return "", false
	}
	return key, true
}

func mountKey(m *api.Mount) string { return path.Clean(m.GetTarget()) }

// same reports whether two values of a field with a name mean the same. Tools spell images, mounts, secrets and configs differently.
func same(name string, a, b reflect.Value) bool {
	isList := a.Kind() == reflect.Slice || a.Kind() == reflect.Map
	switch {
	case isList && a.Len()+b.Len() == 0, reflect.DeepEqual(a.Interface(), b.Interface()):
		return true
	case name == "Image" || holdsData(a):
		return servicespec.SameWork(taskWith(name, a), taskWith(name, b))
	}
	return false
}

// taskWith returns the spec of a task whose container has only one field.
func taskWith(name string, value reflect.Value) *api.TaskSpec {
	c := &api.ContainerSpec{}
	reflect.ValueOf(c).Elem().FieldByName(name).Set(value)
	return &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: c}}
}
