package week

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// edit is one change of a service, in the three forms in which an operator can make it. In each form, # stands for a value, which is 1 or
// 2. The words $secret, $config and $network stand for the IDs of objects outside the stack, which are all named extra.
type edit struct {
	file   string // YAML that is merged into the service in a Compose file
	flags  string // of ctl service update
	docker string // YAML that is merged into the spec of Docker's API
}

func inTask(text string) string      { return "TaskTemplate: {" + text + "}" }
func inContainer(text string) string { return inTask("ContainerSpec: {" + text + "}") }
func inDeploy(text string) string    { return "deploy: {" + text + "}" }

// labelEdit sets a label of the service. Docker's API and Compose files have only labels for the fields that Holdfast has added.
func labelEdit(key, value string) edit {
	pair := fmt.Sprintf("{%s: '%s'}", key, value)
	return edit{inDeploy("labels: " + pair), "--label-add " + key + "=" + value, "Labels: " + pair}
}

func variableEdit(name string) edit {
	return edit{"environment: ['" + name + "=#']", "--env-add " + name + "=#", inContainer("Env: ['" + name + "=#']")}
}

func portEdit(port string) edit {
	return edit{
		"ports: [{target: " + port + ", mode: host}]", "--publish-add mode=host,target=" + port,
		"EndpointSpec: {Ports: [{TargetPort: " + port + ", Protocol: tcp, PublishMode: host}]}",
	}
}

func imageEdit() edit {
	return edit{"image: 'app:#-good'", "--image app:#-good", inContainer("Image: 'app:#-good'")}
}

func scaleEdit() edit {
	return edit{inDeploy("replicas: #"), "--replicas #", "Mode: {Replicated: {Replicas: #}}"}
}

func endpointEdit() edit {
	return edit{inDeploy("endpoint_mode: dnsrr"), "--endpoint-mode dnsrr", "EndpointSpec: {Mode: dnsrr}"}
}

func volumeEdit() edit {
	return edit{
		"volumes: [{type: volume, source: 'data#', target: /data}]",
		"--mount-add type=volume,source=shop_data#,target=/data,volume-label=com.docker.stack.namespace=shop",
		inContainer("Mounts: [{Type: volume, Source: 'shop_data#', Target: /data, VolumeOptions: {Labels: {com.docker.stack.namespace: shop}}}]"),
	}
}

func secretEdit() edit {
	return edit{
		"secrets: [{source: extra}]", "--secret-add extra",
		inContainer("Secrets: [{SecretID: $secret, SecretName: extra, File: {Name: extra, UID: '0', GID: '0', Mode: 292}}]"),
	}
}

// commonEdits returns the edits that operators make most often, or that a rollback treats in a special way.
func commonEdits() []edit {
	return []edit{
		imageEdit(), volumeEdit(), secretEdit(), variableEdit("A"), variableEdit("B"), portEdit("80"), portEdit("81"),
		labelEdit("team", "#"), labelEdit("tier", "#"), scaleEdit(),
		{
			"volumes: [{type: bind, source: '/srv/#', target: /files}]", "--mount-add type=bind,source=/srv/#,target=/files",
			inContainer("Mounts: [{Type: bind, Source: '/srv/#', Target: /files}]"),
		},
		{
			"configs: [{source: extra, target: /extra}]", "--config-add source=extra,target=/extra",
			inContainer("Configs: [{ConfigID: $config, ConfigName: extra, File: {Name: /extra, UID: '0', GID: '0', Mode: 292}}]"),
		},
		{
			"networks: {extra: {aliases: [other]}}", "--network-add name=extra,alias=other,alias=$name",
			inTask("Networks: [{Target: $network, Aliases: [other, $name]}]"),
		},
	}
}

func containerEdits() []edit {
	const health = "Healthcheck: {Test: [CMD-SHELL, 'c#'], Interval: #000000000, Timeout: #000000000, Retries: #, " +
		"StartPeriod: #000000000, StartInterval: #000000000}"
	return []edit{
		{"labels: {a: '#'}", "--container-label-add a=#", inContainer("Labels: {a: '#'}")},
		{"entrypoint: [run]", "--entrypoint run", inContainer("Command: [run]")},
		{"command: [fast]", "--args fast", inContainer("Args: [fast]")},
		{"hostname: 'h#'", "--hostname h#", inContainer("Hostname: 'h#'")},
		{"working_dir: '/w#'", "--workdir /w#", inContainer("Dir: '/w#'")},
		{"user: 'u#'", "--user u#", inContainer("User: 'u#'")},
		{"init: true", "--init", inContainer("Init: true")},
		{"tty: true", "--tty", inContainer("TTY: true")},
		{"read_only: true", "--read-only", inContainer("ReadOnly: true")},
		{"stop_signal: 'SIGUSR#'", "--stop-signal SIGUSR#", inContainer("StopSignal: 'SIGUSR#'")},
		{"stop_grace_period: '#s'", "--stop-grace-period #s", inContainer("StopGracePeriod: #000000000")},
		{"extra_hosts: ['h:192.0.2.1']", "--host-add h:192.0.2.1", inContainer("Hosts: ['192.0.2.1 h']")},
		{"dns: [192.0.2.2]", "--dns-add 192.0.2.2", inContainer("DNSConfig: {Nameservers: [192.0.2.2]}")},
		{"dns_search: [a.test]", "--dns-search-add a.test", inContainer("DNSConfig: {Search: [a.test]}")},
		{"dns_opt: [rotate]", "--dns-option-add rotate", inContainer("DNSConfig: {Options: [rotate]}")},
		{"isolation: process", "--isolation process", inContainer("Isolation: process")},
		{"sysctls: {net.core.somaxconn: '#'}", "--sysctl-add net.core.somaxconn=#", inContainer("Sysctls: {net.core.somaxconn: '#'}")},
		{"cap_add: [NET_ADMIN]", "--cap-add NET_ADMIN", inContainer("CapabilityAdd: [CAP_NET_ADMIN]")},
		{"cap_drop: [CHOWN]", "--cap-drop CHOWN", inContainer("CapabilityDrop: [CAP_CHOWN]")},
		{"ulimits: {nofile: #00}", "--ulimit-add nofile=#00", inContainer("Ulimits: [{Name: nofile, Soft: #00, Hard: #00}]")},
		{"oom_score_adj: #", "--oom-score-adj #", inContainer("OomScoreAdj: #")},
		{"credential_spec: {file: 'f#'}", "--credential-spec file://f#", inContainer("Privileges: {CredentialSpec: {File: 'f#'}}")},
		{
			"healthcheck: {test: [CMD-SHELL, 'c#'], interval: #s, timeout: #s, retries: #, start_period: #s, start_interval: #s}",
			"--health-cmd c# --health-interval #s --health-timeout #s --health-retries # --health-start-period #s --health-start-interval #s",
			inContainer(health),
		},
	}
}

func taskEdits() []edit {
	resources := func(file, flags, docker string) edit {
		return edit{inDeploy("resources: {" + file + "}"), flags, inTask("Resources: {" + docker + "}")}
	}
	placement := func(file, flags, docker string) edit {
		return edit{inDeploy("placement: {" + file + "}"), flags, inTask("Placement: {" + docker + "}")}
	}
	return []edit{
		resources("limits: {cpus: '#'}", "--limit-cpu #", "Limits: {NanoCPUs: #000000000}"),
		resources("limits: {memory: '#00000000'}", "--limit-memory #00000000", "Limits: {MemoryBytes: #00000000}"),
		resources("limits: {pids: #00}", "--limit-pids #00", "Limits: {Pids: #00}"),
		resources("reservations: {cpus: '0.#'}", "--reserve-cpu 0.#", "Reservations: {NanoCPUs: #00000000}"),
		resources("reservations: {memory: '#0000000'}", "--reserve-memory #0000000", "Reservations: {MemoryBytes: #0000000}"),
		placement("constraints: ['node.labels.a!=b']", "--constraint-add node.labels.a!=b", "Constraints: ['node.labels.a!=b']"),
		placement("max_replicas_per_node: #0", "--replicas-max-per-node #0", "MaxReplicas: #0"),
		placement("preferences: [{spread: node.labels.zone}]", "--placement-pref-add spread=node.labels.zone",
			"Preferences: [{Spread: {SpreadDescriptor: node.labels.zone}}]"),
		{
			"logging: {driver: local, options: {max-file: '#'}}", "--log-driver local --log-opt max-file=#",
			inTask("LogDriver: {Name: local, Options: {max-file: '#'}}"),
		},
		{
			inDeploy("restart_policy: {condition: on-failure, delay: #s, max_attempts: #, window: #00s}"),
			"--restart-condition on-failure --restart-delay #s --restart-max-attempts # --restart-window #00s",
			inTask("RestartPolicy: {Condition: on-failure, Delay: #000000000, MaxAttempts: #, Window: #00000000000}"),
		},
	}
}

// rolloutEdit sets all options of an update or of a rollback.
func rolloutEdit(which, dockerKey, action string) edit {
	const flags = "--@-parallelism # --@-delay #s --@-monitor 6s --@-max-failure-ratio 0.# --@-order start-first --@-failure-action "
	return edit{
		inDeploy(which + "_config: {parallelism: #, delay: #s, monitor: 6s, max_failure_ratio: 0.#, order: start-first, " +
			"failure_action: " + action + "}"),
		strings.ReplaceAll(flags, "@", which) + action,
		dockerKey + ": {Parallelism: #, Delay: #000000000, Monitor: 6000000000, MaxFailureRatio: 0.#, Order: start-first, " +
			"FailureAction: " + action + "}",
	}
}

func serviceEdits() []edit {
	return []edit{
		rolloutEdit("update", "UpdateConfig", "rollback"), rolloutEdit("rollback", "RollbackConfig", "continue"),
		endpointEdit(),
		labelEdit("holdfast.replace-after", "#m0s"), labelEdit("holdfast.start-deadline", "#m0s"),
		labelEdit("holdfast.progress-deadline", "#m0s"), labelEdit("holdfast.restart-max-delay", "#m0s"),
		labelEdit("holdfast.rebalance", "true"), labelEdit("holdfast.sticky", "true"), labelEdit("holdfast.replace-after", "never"),
	}
}

func allEdits() []edit {
	return slices.Concat(commonEdits(), containerEdits(), taskEdits(), serviceEdits())
}

// merge adds a form of an edit to a service.
func merge(into map[string]any, text string) error {
	var patch map[string]any
	if err := yaml.Unmarshal([]byte(text), &patch); err != nil {
		return fmt.Errorf("parse %q: %w", text, err)
	}
	mergeObject(into, patch)
	return nil
}

// mergeObject merges objects key by key. An element of a list replaces the one with the same identity, or is appended.
func mergeObject(into, patch map[string]any) {
	for key, value := range patch {
		switch value := value.(type) {
		case map[string]any:
			if object(into, key) == nil {
				into[key] = map[string]any{}
			}
			mergeObject(object(into, key), value)
		case []any:
			list, _ := into[key].([]any)
			if key == "Test" { // the words of a command belong together
				list = nil
			}
			for _, element := range value {
				list = append(slices.DeleteFunc(list, func(old any) bool { return identity(old) == identity(element) }), element)
			}
			into[key] = list
		default:
			into[key] = value
		}
	}
}

// identity returns what makes an element of a list the same variable, mount, port or reference as another.
func identity(element any) string {
	if text, isText := element.(string); isText {
		name, _, _ := strings.Cut(text, "=")
		return name
	}
	fields, _ := element.(map[string]any)
	for _, key := range []string{"Target", "target", "TargetPort", "SecretName", "ConfigName", "Name"} {
		if value, found := fields[key]; found {
			return fmt.Sprint(value)
		}
	}
	encoded, _ := json.Marshal(element) // it was decoded from JSON
	return string(encoded)
}
