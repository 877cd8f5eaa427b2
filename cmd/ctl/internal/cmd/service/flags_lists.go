package service

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
)

// listEdit changes a spec by the values of a flag that may be repeated.
type listEdit = func(*api.ServiceSpec, []string) error

// collection is a list or a map in a spec. create fills it with --NAME, update changes it with --NAME-add and --NAME-rm.
type collection struct {
	name, short       string
	addUsage, rmUsage string
	listEdits
}

// listEdits add and remove items. To remove one that does not exist is not an error.
type listEdits struct {
	add, remove listEdit
	sort        func(*api.ServiceSpec) // nil unless docker sorts the list in an update
}

// fill adds the flags of create for all collections.
func (e *edits) fill(env *command.Env) {
	for _, c := range collections(env) {
		e.list(c.name, c.short, c.addUsage, c.add)
	}
}

// change adds the flags of update for all collections. They remove before they add, so that one update can replace an item.
func (e *edits) change(env *command.Env) {
	for _, c := range collections(env) {
		e.list(c.name+"-rm", "", "remove "+c.rmUsage, c.remove)
		e.list(c.name+"-add", "", c.addUsage, func(s *api.ServiceSpec, list []string) error {
			err := c.add(s, list)
			if c.sort != nil {
				c.sort(s)
			}
			return err
		})
	}
}

func collections(env *command.Env) []collection {
	return append(containerCollections(env), []collection{
		{
			"label", "l", "set a service label, `KEY[=VALUE]`", "the service label with this `KEY`",
			pairs(func(s *api.ServiceSpec) *map[string]string { return &s.Annotations.Labels }),
		},
		{
			"publish", "p", "publish a port, `PUBLISHED:TARGET[/PROTOCOL]`, or published=PORT,target=PORT,protocol=tcp|udp|sctp,mode=ingress|host",
			"the published port `TARGET[/PROTOCOL]`, or PUBLISHED:TARGET[/PROTOCOL]",
			listEdits{addPorts, removePorts, sortPorts},
		},
		{
			"constraint", "", "only run tasks on nodes that match `CONSTRAINT`, such as node.labels.disk==ssd", "a placement `CONSTRAINT`",
			words(verbatim, func(s *api.ServiceSpec) *[]string { return &ensure(&s.Task.Placement).Constraints }),
		},
		{
			"placement-pref", "", "add a placement `PREFERENCE`, such as spread=node.labels.zone", "a placement `PREFERENCE`",
			listEdits{add: addPreferences, remove: removePreferences},
		},
		{
			"generic-resource", "", "reserve a generic node resource for each task, `KIND=NUMBER`", "the reservation of this `KIND`",
			items(values.ParseGenericResource, func(r *api.GenericResource) string { return r.GetDiscreteResourceSpec().GetKind() },
				func(s *api.ServiceSpec) *[]*api.GenericResource {
					return &ensure(&ensure(&s.Task.Resources).Reservations).Generic
				}),
		},
		{"depends-on", "", dependsOnUsage, "the dependency on the service `NAME`", listEdits{add: addDependencies, remove: removeDependencies}},
	}...)
}

func containerCollections(env *command.Env) []collection {
	dns := func(s *api.ServiceSpec) *api.ContainerSpec_DNSConfig { return ensure(&container(s).DNSConfig) }
	return []collection{
		{
			"container-label", "", "set a container label, `KEY[=VALUE]`", "the container label with this `KEY`",
			pairs(func(s *api.ServiceSpec) *map[string]string { return &container(s).Labels }),
		},
		{
			"env", "e", "set an environment variable, `KEY[=VALUE]`; without a value, use the one in the environment of ctl",
			"the environment variable with this `KEY`", variables(env),
		},
		{
			"mount", "", "attach a `MOUNT`: type=volume|bind|tmpfs|npipe|cluster,source=SOURCE,target=PATH,...", "the mount with this `TARGET`",
			mounts(),
		},
		{
			"group", "", "add the container's user to a `GROUP`", "the container's user from a `GROUP`",
			words(verbatim, func(s *api.ServiceSpec) *[]string { return &container(s).Groups }),
		},
		{
			"dns", "", "use the DNS server at `IP`", "the DNS server at `IP`",
			words(values.ParseIP, func(s *api.ServiceSpec) *[]string { return &dns(s).Nameservers }),
		},
		{
			"dns-search", "", "add a DNS search `DOMAIN`", "a DNS search `DOMAIN`",
			words(verbatim, func(s *api.ServiceSpec) *[]string { return &dns(s).Search }),
		},
		{
			"dns-option", "", "set a DNS `OPTION`, such as ndots:2", "a DNS `OPTION`",
			words(verbatim, func(s *api.ServiceSpec) *[]string { return &dns(s).Options }),
		},
		{"host", "", "add `HOST:IP` to /etc/hosts", "`HOST[:IP]` from /etc/hosts", hosts()},
		{
			"sysctl", "", "set a kernel parameter, `KEY=VALUE`", "the kernel parameter with this `KEY`",
			pairs(func(s *api.ServiceSpec) *map[string]string { return &container(s).Sysctls }),
		},
		{"ulimit", "", "set a limit, `NAME=SOFT[:HARD]`, such as nofile=1024", "the limit with this `NAME`", ulimits()},
	}
}

// items returns the edits of a list in which an item replaces the one with the same key.
func items[T comparable](parse func(string) (T, error), key func(T) string, field func(*api.ServiceSpec) *[]T) listEdits {
	return listEdits{
		add: func(s *api.ServiceSpec, list []string) error {
			for _, v := range list {
				item, err := parse(v)
				if err != nil {
					return err
				}
				if all := field(s); !slices.Contains(*all, item) {
					*all = append(without(*all, []string{key(item)}, key), item)
				}
			}
			return nil
		},
		remove: func(s *api.ServiceSpec, keys []string) error {
			// field adds the messages that lead to the list, which alone would be a change that replaces the tasks.
			if len(*field(s.Copy())) > 0 {
				*field(s) = without(*field(s), keys, key)
			}
			return nil
		},
	}
}

// words returns the edits of a set of strings.
func words(parse func(string) (string, error), field func(*api.ServiceSpec) *[]string) listEdits {
	l := items(parse, self, field)
	l.sort = func(s *api.ServiceSpec) { slices.Sort(*field(s)) }
	return l
}

func verbatim(s string) (string, error) { return s, nil }

// pairs returns the edits of a map.
func pairs(field func(*api.ServiceSpec) *map[string]string) listEdits {
	return listEdits{
		add: func(s *api.ServiceSpec, list []string) error {
			added, err := values.ParseLabels(list)
			*field(s) = values.EditLabels(*field(s), nil, added)
			return err
		},
		remove: func(s *api.ServiceSpec, list []string) error {
			values.EditLabels(*field(s), keysOf(list), nil)
			return nil
		},
	}
}

func keyOf(pair string) string {
	key, _, _ := strings.Cut(pair, "=")
	return key
}

func keysOf(list []string) (keys []string) {
	for _, pair := range list {
		keys = append(keys, keyOf(pair))
	}
	return keys
}

func variables(env *command.Env) listEdits {
	return items(func(v string) (string, error) {
		parsed, err := values.ParseEnv([]string{v}, env.Lookup)
		if err != nil {
			return "", err
		}
		return parsed[0], nil
	}, keyOf, func(s *api.ServiceSpec) *[]string { return &container(s).Env })
}

// addEnvFiles returns the edit that sets the variables that are in files.
func addEnvFiles(env *command.Env) listEdit {
	return func(s *api.ServiceSpec, names []string) error {
		all, err := values.ReadEnvFiles(names, env.Lookup)
		if err != nil {
			return err
		}
		return variables(env).add(s, all)
	}
}

func mounts() listEdits {
	l := items(values.ParseMount, (*api.Mount).GetTarget, func(s *api.ServiceSpec) *[]*api.Mount { return &container(s).Mounts })
	l.sort = func(s *api.ServiceSpec) {
		slices.SortFunc(container(s).Mounts, func(a, b *api.Mount) int {
			return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Target, b.Target))
		})
	}
	return l
}

func ulimits() listEdits {
	l := items(values.ParseUlimit, (*api.ContainerSpec_Ulimit).GetName,
		func(s *api.ServiceSpec) *[]*api.ContainerSpec_Ulimit { return &container(s).Ulimits })
	return listEdits{
		add: func(s *api.ServiceSpec, list []string) error {
			err := l.add(s, list)
			slices.SortFunc(container(s).Ulimits, func(a, b *api.ContainerSpec_Ulimit) int { return cmp.Compare(a.Name, b.Name) })
			return err
		},
		remove: func(s *api.ServiceSpec, list []string) error { return l.remove(s, keysOf(list)) },
	}
}

// hosts returns the edits of the lines for /etc/hosts. Other clients may have put several names into one line.
func hosts() listEdits {
	l := items(values.ParseHost, self, func(s *api.ServiceSpec) *[]string { return &container(s).Hosts })
	l.remove = func(s *api.ServiceSpec, list []string) error {
		var rest []string
		for _, line := range container(s).Hosts {
			parts := strings.Fields(line)
			for _, v := range list {
				if host, ip := values.SplitHost(v); len(parts) > 1 && (ip == "" || ip == parts[0]) {
					parts = append(parts[:1], without(parts[1:], []string{host}, self)...)
				}
			}
			if len(parts) > 1 {
				rest = append(rest, strings.Join(parts, " "))
			}
		}
		container(s).Hosts = rest
		return nil
	}
	return l
}

// sortPorts sorts by text, not by number, to get docker's order.
func sortPorts(s *api.ServiceSpec) {
	text := func(p *api.PortConfig) string {
		return fmt.Sprintf("%d:%d/%s", p.PublishedPort, p.TargetPort, p.Protocol)
	}
	slices.SortFunc(s.Endpoint.GetPorts(), func(a, b *api.PortConfig) int { return cmp.Compare(text(a), text(b)) })
}

func removePorts(s *api.ServiceSpec, list []string) error {
	for _, v := range list {
		matches, err := values.ParsePortMatcher(v)
		if err != nil {
			return err
		}
		var rest []*api.PortConfig
		for _, p := range s.Endpoint.GetPorts() {
			if !matches(p) {
				rest = append(rest, p)
			}
		}
		if s.Endpoint != nil {
			s.Endpoint.Ports = rest
		}
	}
	return nil
}

// addPorts adds ports. One replaces an earlier one with the same numbers and protocol.
func addPorts(s *api.ServiceSpec, list []string) error {
	var all []*api.PortConfig
	for _, v := range list {
		ports, err := values.ParsePorts(v)
		if err != nil {
			return err
		}
		all = append(all, ports...)
		if len(all) > kinds.MaxPorts {
			return fmt.Errorf("a service can publish at most %d ports; if you need more, use the host network", kinds.MaxPorts)
		}
	}
	if len(all) == 0 {
		return nil
	}
	e := ensure(&s.Endpoint)
	all = slices.Concat(e.Ports, all)
	last := map[values.PortKey]int{}
	for i := len(e.Ports); i < len(all); i++ {
		last[values.KeyOfPort(all[i])] = i
	}
	e.Ports = nil
	for i, p := range all {
		if replacement, ok := last[values.KeyOfPort(p)]; !ok || replacement == i {
			e.Ports = append(e.Ports, p)
		}
	}
	return nil
}

func addPreferences(s *api.ServiceSpec, list []string) error {
	if err := removePreferences(s, list); err != nil {
		return err
	}
	for _, v := range list {
		p := ensure(&s.Task.Placement)
		p.Preferences = append(p.Preferences, &api.PlacementPreference{
			Preference: &api.PlacementPreference_Spread{Spread: &api.SpreadOver{SpreadDescriptor: strings.TrimPrefix(v, spread)}},
		})
	}
	return nil
}

func removePreferences(s *api.ServiceSpec, list []string) error {
	for _, v := range list {
		if !strings.HasPrefix(v, spread) {
			return errkind.Field("placement-pref", "%q is not %sPROPERTY", v, spread).WithHint("for example: %snode.labels.zone", spread)
		}
	}
	if p := s.Task.Placement; p != nil {
		p.Preferences = without(p.Preferences, list, func(p *api.PlacementPreference) string { return spread + p.GetSpread().GetSpreadDescriptor() })
	}
	return nil
}

// spread is how a preference begins. There are no others.
const spread = "spread="

func self(s string) string { return s }

// without returns the items that have none of the keys.
func without[T any](all []T, keys []string, key func(T) string) []T {
	var rest []T
	for _, item := range all {
		found := false
		for _, k := range keys {
			found = found || k == key(item)
		}
		if !found {
			rest = append(rest, item)
		}
	}
	return rest
}
