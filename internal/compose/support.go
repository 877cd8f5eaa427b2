package compose

import (
	"fmt"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// keys is a set of keys that stacks support, with the supported keys below each of them. If the value
// is nil, everything below the key is supported. For a list, the keys are those of its elements.
type keys map[string]keys

// anyKey matches every key, in mappings whose keys are names chosen by the user.
const anyKey = "*"

// supportedKeys returns all keys that can be converted to a DeployRequest, in the long form of compose-go.
func supportedKeys() keys {
	return keys{
		"services": {anyKey: serviceKeys()},
		"networks": {anyKey: {
			"name": nil, "external": nil, "driver": nil, "driver_opts": nil, "internal": nil,
			"attachable": nil, "enable_ipv6": nil, "labels": nil,
			"ipam": {
				"driver": nil, "options": nil,
				"config": {"subnet": nil, "ip_range": nil, "gateway": nil, "aux_addresses": nil},
			},
		}},
		"volumes": {anyKey: {"name": nil, "external": nil, "driver": nil, "driver_opts": nil, "labels": nil, clusterSpec: nil}},
		"secrets": {anyKey: {
			"name": nil, "external": nil, "file": nil, "environment": nil, "labels": nil,
			"driver": nil, "driver_opts": nil, "template_driver": nil,
			types.SecretConfigXValue: nil, // compose-go stores the value of environment here
		}},
		"configs": {anyKey: {
			"name": nil, "external": nil, "file": nil, "environment": nil, "content": nil,
			"labels": nil, "template_driver": nil,
		}},
	}
}

// externalKeys returns the supported keys of an external network, volume, secret or config.
func externalKeys() keys {
	return keys{"name": nil, "external": nil, clusterSpec: nil} // the spec still says how a volume must be mounted
}

// serviceKeys returns the supported keys of a service.
func serviceKeys() keys {
	return keys{
		"image": nil, "command": nil, "entrypoint": nil, "environment": nil, "env_file": nil,
		"labels": nil, "label_file": nil, "hostname": nil, "user": nil, "working_dir": nil,
		"stop_signal": nil, "stop_grace_period": nil, "tty": nil, "stdin_open": nil, "read_only": nil,
		"init": nil, "isolation": nil, "sysctls": nil, "cap_add": nil, "cap_drop": nil,
		"oom_score_adj": nil, "dns": nil, "dns_search": nil, "dns_opt": nil, "extra_hosts": nil,
		"group_add": nil, "security_opt": nil, "shm_size": nil, "tmpfs": nil,
		"cpus": nil, "mem_limit": nil, "pids_limit": nil, // unless deploy has the same limit
		"restart":         nil, // unless there is a deploy.restart_policy
		"network_mode":    nil,
		"ulimits":         {anyKey: {"soft": nil, "hard": nil}},
		"credential_spec": {"config": nil, "file": nil, "registry": nil},
		"logging":         {"driver": nil, "options": nil},
		"healthcheck": {
			"test": nil, "interval": nil, "timeout": nil, "retries": nil, "start_period": nil,
			"start_interval": nil, "disable": nil,
		},
		"networks": {anyKey: {"aliases": nil, "driver_opts": nil, "use_service_name_alias": nil}},
		"ports":    {"name": nil, "target": nil, "published": nil, "protocol": nil, "mode": nil, "host_ip": nil},
		"secrets":  {"source": nil, "target": nil, "uid": nil, "gid": nil, "mode": nil},
		"configs":  {"source": nil, "target": nil, "uid": nil, "gid": nil, "mode": nil},
		"depends_on": {anyKey: {
			"condition": nil, "required": nil,
			"restart": nil, // without effect, which is reported if it is true
		}},
		"volumes": {
			"type": nil, "source": nil, "target": nil, "read_only": nil, "consistency": nil,
			"bind":   {"propagation": nil, "create_host_path": nil, "recursive": nil},
			"volume": {"nocopy": nil, "subpath": nil},
			"tmpfs":  {"size": nil, "mode": nil},
		},
		"deploy": deployKeys(),
	}
}

// deployKeys returns the supported keys of a service's deploy.
func deployKeys() keys {
	return keys{
		"mode": nil, "replicas": nil, "endpoint_mode": nil, "labels": nil,
		"update_config":   updateKeys(),
		"rollback_config": updateKeys(),
		"restart_policy":  {"condition": nil, "delay": nil, "max_attempts": nil, "window": nil},
		"placement": {
			"constraints": nil, "preferences": {"spread": nil}, "max_replicas_per_node": nil,
		},
		"resources": {
			"limits": {"cpus": nil, "memory": nil, "pids": nil},
			"reservations": {
				"cpus": nil, "memory": nil,
				"generic_resources": {"discrete_resource_spec": {"kind": nil, "value": nil}},
			},
		},
	}
}

// updateKeys returns the supported keys of update_config and rollback_config.
func updateKeys() keys {
	return keys{
		"parallelism": nil, "delay": nil, "failure_action": nil, "monitor": nil,
		"max_failure_ratio": nil, "order": nil,
	}
}

// below returns the keys below a key, and whether k has that key.
func (k keys) below(key string) (keys, bool) {
	if all, userNames := k[anyKey]; userNames {
		return all, true
	}
	below, ok := k[key]
	return below, ok
}

// without removes the innermost keys of other from k, and returns k.
func (k keys) without(other keys) keys {
	for key, below := range other {
		if below == nil {
			delete(k, key)
		} else {
			k[key].without(below)
		}
	}
	return k
}

// prune removes the keys from node that are not in k, and calls ignored with the path of each,
// except for extensions (x-*).
func (k keys) prune(node any, path string, ignored func(path string)) {
	if k == nil {
		return
	}
	switch node := node.(type) {
	case map[string]any:
		k.pruneMapping(node, path, ignored)
	case []any:
		for i, element := range node {
			k.prune(element, fmt.Sprintf("%s[%d]", path, i), ignored)
		}
	}
}

func (k keys) pruneMapping(node map[string]any, path string, ignored func(path string)) {
	if external, _ := node["external"].(bool); external {
		k = externalKeys()
	}
	for key, value := range node {
		below, supported := k.below(key)
		// compose-go adds an OptOut to bind mounts in short form, because Compose creates a
		// missing folder. Docker's stacks do not. A value from a file is a bool.
		if _, implied := value.(types.OptOut); implied {
			delete(node, key)
			continue
		}
		at := strings.TrimPrefix(path+"."+key, ".")
		if supported {
			below.prune(value, at, ignored)
			continue
		}
		delete(node, key)
		if !strings.HasPrefix(key, "x-") {
			ignored(at)
		}
	}
}
