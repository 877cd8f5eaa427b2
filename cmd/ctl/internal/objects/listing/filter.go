package listing

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/docker"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/selector"
)

// Filter is the flag --filter. Values of the same key are ORed, different keys are ANDed. Each label counts as a key of its own.
type Filter struct {
	kind  *kinds.Kind
	keys  map[string]matcher
	given selector.Filters // the key of a label is label=NAME
}

// matcher reports whether an object passes the value of a filter.
type matcher func(o kinds.Object, value string) bool

var _ pflag.Value = (*Filter)(nil)

// AddFlag adds --filter for objects of a kind.
func (f *Filter) AddFlag(fs *pflag.FlagSet, k *kinds.Kind) {
	f.kind, f.keys, f.given = k, filterKeys(k), selector.Filters{}
	fs.VarP(f, "filter", "f", "filter by `KEY=VALUE` (keys: "+strings.Join(f.Keys(), ", ")+
		"); name and id match a prefix; label takes KEY or KEY=VALUE; "+
		"filters on the same key or label are ORed, and all others are ANDed")
}

// Keys returns the keys that the filter takes.
func (f *Filter) Keys() []string { return slices.Sorted(maps.Keys(f.keys)) }

// Set adds the value of one --filter.
func (f *Filter) Set(s string) error {
	key, value, ok := strings.Cut(s, "=")
	if !ok || value == "" {
		return fmt.Errorf("%q is not KEY=VALUE", s)
	}
	key = strings.ToLower(key)
	if _, err := values.ParseChoice(key, f.Keys()...); err != nil {
		return err
	}
	if choices := filterChoices(key); choices != nil {
		if _, err := values.ParseChoice(strings.ToLower(value), choices...); err != nil {
			return err
		}
	}
	if name, _, _ := strings.Cut(value, "="); strings.HasSuffix(key, "label") {
		key += "=" + name
	}
	f.given[key] = append(f.given[key], value)
	return nil
}

// String returns "", since there is no default.
func (f *Filter) String() string { return "" }

// Type returns the type that help shows.
func (f *Filter) Type() string { return "filter" }

// Apply returns the objects that pass the filter.
func (f *Filter) Apply(ctx context.Context, c *client.Client, objects []kinds.Object) ([]kinds.Object, error) {
	if err := f.resolve(ctx, c); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(objects, func(o kinds.Object) bool { return !f.matches(o) }), nil
}

// resolve replaces the names of nodes and services by their IDs.
func (f *Filter) resolve(ctx context.Context, c *client.Client) error {
	for _, k := range []*kinds.Kind{kinds.Node(), kinds.Service()} {
		names := f.given[k.Noun]
		for i, name := range names {
			o, err := command.ResolveOrSelf(ctx, c, k, name, api.NodeRole_WORKER)
			if err != nil {
				return err
			}
			names[i] = o.GetID()
		}
	}
	return nil
}

// selector returns the part of the filter that managers apply, and whether that is all of it.
func (f *Filter) selector() (s holdfast.Selector, all bool) {
	all = true
	for term, list := range f.given {
		key, label, _ := strings.Cut(term, "=")
		_, value, hasValue := strings.Cut(list[0], "=")
		switch {
		case key == "name":
			s.NamePrefixes = list
		case key == "id":
			s.IDPrefixes = list
		case key == "node":
			s.NodeIDs = list
		// Managers take an empty value for any value, and do not look at the labels of engines.
		case key == "label" && len(list) == 1 && hasValue == (value != "") && f.kind.Number != holdfast.Kind_KIND_NODE:
			s.Labels = values.EditLabels(s.Labels, nil, map[string]string{label: value})
		default:
			all = false
		}
	}
	return s, all
}

// clientSide reports whether managers cannot apply the whole filter, so that matches must do the rest.
func (f *Filter) clientSide() bool {
	_, all := f.selector()
	return !all
}

// passes is matches for an object that has passed the selector.
func (f *Filter) passes(o kinds.Object) bool { return !f.clientSide() || f.matches(o) }

func (f *Filter) matches(o kinds.Object) bool {
	for term := range f.given {
		if key, _, _ := strings.Cut(term, "="); !f.given.Matches(term, func(v string) bool { return f.keys[key](o, v) }) {
			return false
		}
	}
	return true
}

// filterKeys returns the keys for a kind, which are docker's.
func filterKeys(k *kinds.Kind) map[string]matcher {
	keys := map[string]matcher{"name": begins(k.Name), "id": begins(kinds.Object.GetID), "label": labelled(k.Labels)}
	fields := func(names ...string) {
		for _, name := range names {
			keys[name] = func(o kinds.Object, v string) bool {
				return slices.Contains(k.Field(name).Values(o), strings.ToLower(v))
			}
		}
	}
	switch k.Number {
	case holdfast.Kind_KIND_SERVICE:
		fields("runtime")
		keys["mode"] = equals(command.Of(func(s *api.Service) string { return kinds.ServiceMode(&s.Spec) }))
	case holdfast.Kind_KIND_TASK:
		fields("runtime", "service", "node", "desired-state")
	case holdfast.Kind_KIND_NODE:
		fields("role", "membership")
		own, engine := keys["label"], labelled(command.Of(func(n *api.Node) map[string]string { return n.Description.GetEngine().GetLabels() }))
		keys["node.label"] = own
		keys["label"] = func(o kinds.Object, v string) bool { return engine(o, v) || own(o, v) }
	case holdfast.Kind_KIND_SECRET:
		keys["names"] = equals(k.Name)
	case holdfast.Kind_KIND_NETWORK:
		keys["driver"] = equals(command.Of(docker.NetworkDriver))
		keys["scope"] = equals(func(kinds.Object) string { return "swarm" })
		keys["type"] = func(o kinds.Object, v string) bool {
			return keys["label"](o, "com.docker.swarm.predefined") == strings.EqualFold(v, "builtin")
		}
	}
	return keys
}

// filterChoices returns the values that a key takes, or nil for any. A mistyped one would look like an empty list.
func filterChoices(key string) []string {
	if key == "desired-state" {
		return strings.Fields(strings.ToLower(strings.Join(slices.Sorted(maps.Keys(api.TaskState_value)), " ")))
	}
	return map[string][]string{
		"mode": {"replicated", "global", "replicated-job", "global-job"}, "role": {"manager", "worker"},
		"membership": {"accepted", "pending"}, "scope": {"swarm", "global", "local"}, "type": {"builtin", "custom"},
	}[key]
}

func begins(text func(kinds.Object) string) matcher {
	return func(o kinds.Object, v string) bool {
		return strings.HasPrefix(strings.ToLower(text(o)), strings.ToLower(v))
	}
}

func equals(text func(kinds.Object) string) matcher {
	return func(o kinds.Object, v string) bool { return strings.EqualFold(text(o), v) }
}

func labelled(labels func(kinds.Object) map[string]string) matcher {
	return func(o kinds.Object, v string) bool { return selector.HasLabel(labels(o), v) }
}
