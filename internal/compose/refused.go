package compose

import (
	"fmt"
	"slices"
	"strconv"
)

// One rule divides the keys that a cluster cannot apply. Ignoring a key may grant a container less, but never more, and never move its
// data. So privileged is ignored with a warning, and the keys in this file are refused.

// refusal describes a key of a service that can be neither applied nor ignored.
type refusal struct {
	key, remedy string
	// isHarmless reports whether a value can be ignored after all. If it is nil, none can.
	isHarmless func(value string) bool
}

func refusals() []refusal {
	const (
		useCPUs = "limit the processors with cpus instead"
		remove  = "remove the key to deploy without it"
		useJob  = "run the command in the entrypoint, or in a job that the service depends on"
	)
	is := func(harmless ...string) func(string) bool {
		return func(value string) bool { return slices.Contains(harmless, value) }
	}
	isNoWeakerThanDefault := func(shares string) bool {
		n, err := strconv.Atoi(shares)
		return err == nil && (n == 0 || n >= 1024)
	}

	return []refusal{
		{"runtime", "make it the default runtime of some engines, and constrain the service to them", is("", "runc")},
		{"volumes_from", "list the volumes of the other service under volumes", nil},
		{"pre_start", useJob, nil},
		{"post_start", useJob, nil},
		{"pre_stop", "run the command when the program gets its stop_signal", nil},
		{"scale", "set deploy.replicas instead", func(value string) bool { return value != "0" }},
		{"cpu_count", useCPUs, is("0")},
		{"cpu_percent", useCPUs, is("0")},
		{"cpu_quota", useCPUs, is("0", "-1")},
		{"cpu_shares", useCPUs, isNoWeakerThanDefault},
		{"cpuset", useCPUs, is("")},
		{"memswap_limit", remove, is("0", "-1")},
		{"blkio_config", remove, nil},
		{"cgroup_parent", remove, is("")},
		{"storage_opt", remove, nil},
		{"umask", "set it in the entrypoint", nil},
	}
}

// checkRefused fails if the merged files have a key that can be neither applied nor ignored.
func checkRefused(f *firstError, model map[string]any) {
	const refused = "cannot be applied in a cluster, and must not be ignored"
	if !isEmpty(model["jobs"]) {
		f.fail("jobs: %s; define each job under services, with deploy.mode: replicated-job", refused)
	}

	networks := mappings(model, "networks")
	for _, name := range sortedKeys(networks) {
		if networks[name]["enable_ipv4"] == false {
			f.fail("networks.%s.enable_ipv4: %s; remove the key to deploy with IPv4", name, refused)
		}
	}

	services := mappings(model, "services")
	for _, name := range sortedKeys(services) {
		for _, r := range refusals() {
			value := services[name][r.key]
			if isHarmless := isEmpty(value) || (r.isHarmless != nil && r.isHarmless(fmt.Sprint(value))); !isHarmless {
				f.fail("services.%s.%s: %s; %s", name, r.key, refused, r.remedy)
			}
		}
	}
}

func isEmpty(value any) bool {
	switch value := value.(type) {
	case []any:
		return len(value) == 0
	case map[string]any:
		return len(value) == 0
	}
	return value == nil
}
