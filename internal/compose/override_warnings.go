package compose

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"
)

// warnOfDifferences reports where `docker stack deploy` would merge the same files into another stack. model and project are the
// result of the merge.
func (ls layers) warnOfDifferences(model map[string]any, project *types.Project, rep *report) {
	for _, section := range objectSections() {
		for key := range mapping(model, section) {
			(difference{ls, model, rep, []string{section, key}}).object()
		}
	}
	for key, service := range project.Services {
		if len(ls.with("services", key)) < 2 {
			continue
		}
		d := difference{ls, model, rep, []string{"services", key}}
		d.lists()
		d.networks()
		d.emptyValues()
		d.logging()
		d.environment(service.Environment, project.Environment)
		if test := d.below("healthcheck", "test"); len(test.values()) > 1 {
			test.warn("only the test of the last file is used", "join the tests of all files into one command")
		}
	}
}

// difference compares the two ways of merging at one path.
type difference struct {
	layers layers
	model  map[string]any
	report *report
	path   []string
}

func (d difference) below(keys ...string) difference {
	d.path = slices.Concat(d.path, keys)
	return d
}

// values returns the values at the path in the files that have it.
func (d difference) values() []any { return d.layers.values(d.path...) }

// merged returns the value at the path in the result.
func (d difference) merged() any {
	value, _ := layer{model: d.model}.at(d.path...)
	return value
}

// warn reports a difference, unless a file says with a tag how to merge the key.
func (d difference) warn(here, docker string) {
	if !d.layers.tagged(d.path...) {
		d.report.warn(fmt.Sprintf("%s: %s; docker stack deploy would %s", strings.Join(d.path, "."), here, docker))
	}
}

// object compares a network, volume, secret or config. Docker uses only its last declaration.
func (d difference) object() {
	files := d.layers.with(d.path...)
	if len(files) < 2 {
		return
	}
	last := files[len(files)-1]
	own, merged := mapping(last.model, d.path...), mapping(d.model, d.path...)
	defaultDriver := map[string]string{"networks": defaultNetworkDriver, "volumes": "local"}[d.path[0]]
	inherited := slices.DeleteFunc(sortedKeys(merged), func(key string) bool {
		value := merged[key]
		switch {
		case key == "labels":
			return maps.Equal(decodeLabels(value), decodeLabels(own[key]))
		case own[key] == nil && (value == false || key == "driver" && value == defaultDriver):
			return true
		}
		return isExtension(key) || reflect.DeepEqual(value, own[key])
	})
	if len(inherited) > 0 {
		d.warn(fmt.Sprintf("%s inherits %s from an earlier file", last.name, strings.Join(inherited, ", ")), "use only the last declaration")
	}
}

// decodeLabels converts labels in the form of a list or a mapping. It returns nil if there are none.
func decodeLabels(value any) types.Labels {
	var labels types.Labels
	if labels.DecodeMapstructure(value) != nil {
		return nil
	}
	return labels
}

// lists compares the lists of a service that Docker merges by another key. As soon as a later file has the service, Docker keeps one
// entry for each published port, whatever its protocol is, and one for each source.
func (d difference) lists() {
	files := d.layers.with(d.path...)
	for _, name := range []string{"ports", "secrets", "configs"} {
		list := d.below(name)
		if len(files[:len(files)-1].with(list.path...)) == 0 {
			continue
		}
		what, key := "source", func(entry map[string]any) string { return scalar(entry["source"]) }
		if name == "ports" {
			what, key = "published port", publishedPort
		}
		repeated := repeatedKeys(list.merged(), key)
		if i := slices.Index(repeated, ""); i >= 0 {
			list.warn("all entries without a "+what+" are kept", "keep only the last one")
			repeated = slices.Delete(repeated, i, i+1)
		}
		if len(repeated) == 0 {
			continue
		}
		which := repeated[0]
		if len(repeated) > 1 {
			which += fmt.Sprintf(" (and %d more)", len(repeated)-1)
		}
		list.warn(fmt.Sprintf("all entries with the %s %s are kept", what, which), "keep only the last one")
	}
}

// repeatedKeys returns the keys that several entries of a list have.
func repeatedKeys(list any, key func(map[string]any) string) (repeated []string) {
	count := map[string]int{}
	for _, entry := range entries(list) {
		count[key(entry)]++
		if count[key(entry)] == 2 {
			repeated = append(repeated, key(entry))
		}
	}
	return repeated
}

// networks compares the networks of a service. Among the files that give options for a network, Docker takes the aliases from the
// last one, and driver_opts from the first one.
func (d difference) networks() {
	for key, merged := range mappings(mapping(d.model, d.path...), "networks") {
		network := d.below("networks", key)
		versions := entries(network.values())
		if len(versions) < 2 {
			continue
		}
		last, _ := versions[len(versions)-1]["aliases"].([]any)
		if all, _ := merged["aliases"].([]any); slices.ContainsFunc(all, func(alias any) bool { return !slices.Contains(last, alias) }) {
			network.below("aliases").warn("the aliases of all files are kept", "use only those of the last file")
		}
		if !reflect.DeepEqual(mapping(merged, "driver_opts"), mapping(versions[0], "driver_opts")) {
			network.below("driver_opts").warn("the options of all files are merged", "use only those of the first file")
		}
	}
}

// logging compares the log options. Docker loses them if an earlier file has the same driver, or none, without options.
func (d difference) logging() {
	driver, hasOptions, lost := "", false, false
	for i, version := range entries(d.below("logging").values()) {
		own, options := scalar(version["driver"]), len(mapping(version, "options")) > 0
		if i == 0 || own != "" && driver != "" && own != driver {
			hasOptions, lost = version["options"] != nil, false
		}
		lost = lost || options && !hasOptions
		if own != "" {
			driver = own
		}
	}
	if lost {
		d.below("logging", "options").warn("the options of the later file are used", "ignore them")
	}
}

// emptyValues checks the keys that a later file sets to an empty value. Docker treats such a key as missing, and keeps the earlier value.
func (d difference) emptyValues() {
	texts := strings.Fields(`command entrypoint hostname user working_dir stop_signal isolation restart deploy.mode deploy.endpoint_mode
		deploy.restart_policy.condition`)
	others := strings.Fields(`tty stdin_open read_only init stop_grace_period healthcheck.disable healthcheck.interval healthcheck.timeout
		healthcheck.start_period healthcheck.start_interval deploy.restart_policy.delay deploy.restart_policy.window
		deploy.placement.max_replicas_per_node deploy.resources.limits.memory deploy.resources.limits.pids
		deploy.resources.reservations.memory`)
	for _, config := range []string{"deploy.update_config.", "deploy.rollback_config."} {
		texts = append(texts, config+"failure_action")
		others = append(others, config+"delay", config+"monitor", config+"max_failure_ratio")
	}
	check := func(paths []string, empty func(any) bool) {
		for _, path := range paths {
			key := d.below(strings.Split(path, ".")...)
			values := key.values()
			if len(values) > 1 && empty(values[len(values)-1]) && slices.ContainsFunc(values, func(v any) bool { return !empty(v) }) {
				key.warnOfEmpty()
			}
		}
	}
	check(texts, func(value any) bool { return value == "" || reflect.DeepEqual(value, []any{}) })
	check(others, func(value any) bool {
		duration, err := time.ParseDuration(scalar(value)) // it also accepts the number 0
		return scalar(value) == "false" || err == nil && duration == 0
	})
}

func (d difference) warnOfEmpty() {
	d.warn("the empty, false or zero value of the later file is used", "keep the earlier value")
}
