package dockerview

import (
	"slices"

	"google.golang.org/grpc/codes"
)

const (
	invalid = codes.InvalidArgument
	refused = codes.FailedPrecondition

	data      = "secret config"
	nameField = "annotations.name"
	andOwn    = ": " + ownText
)

// wordings lists the errors that a Docker swarm has too. The first match counts. TestAnswersBesideStockSwarm in test/engines provokes
// them, and compares the results with a real swarm's.
func wordings() []wording {
	return slices.Concat(
		nameWordings(), dataWordings(), networkWordings(), serviceWordings(), taskWordings(), clusterWordings(), jsonWordings(),
	)
}

func nameWordings() []wording {
	const taken = "name conflicts with an existing object"
	return []wording{
		{"service", "", "^" + taken, codes.AlreadyExists, taken + ": service {id} already exists"},
		{"network", "", "^" + taken, codes.AlreadyExists, "network with name {id} already exists: " + taken},
		{"", "", "^" + taken, codes.AlreadyExists, "{object} {id} already exists: " + taken},
		{"service", nameField, `^cannot be changed`, codes.Unimplemented, "renaming services is not supported" + andOwn},
		{data, "", `^cannot be changed: only the labels`, invalid, "only updates to Labels are allowed" + andOwn},
		{data, nameField, `^is empty`, invalid, "name must be provided"},
		{
			data, nameField, `^has \d+ characters|is not a valid name$`, invalid,
			"invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end character must be [a-zA-Z0-9]" + andOwn,
		},
		{"service network", nameField, `^is empty`, invalid, "meta: name must be provided"},
		{"service network", nameField, `^has \d+ characters`, invalid, "name must be 63 characters or fewer" + andOwn},
		{"service network", nameField, `is not a valid name$`, invalid, "name must be valid as a DNS name component" + andOwn},
	}
}

func dataWordings() []wording {
	const size = "{object} data must be larger than 0 and less than "
	return []wording{
		{"secret", "spec.data", `^is empty`, invalid, size + "512000 bytes"},
		{"config", "spec.data", `^is empty`, invalid, size + "1024000 bytes"},
		{data, "spec.data", `must be smaller than (\d+)`, invalid, size + "{1} bytes" + andOwn},
		{data, "", `^is in use by the services (\S+)$`, invalid, "{object} '{id}' is in use by the following service: {1}"},
		{data, "", `^is in use by the services (.+)`, invalid, "{object} '{id}' is in use by the following services: {1}"},
		{"service", "_id", `^(secret|config) \S+ \((.+)\) not found`, invalid, "{1} not found: {2}" + andOwn},
		{"service", "secret_id", `^is empty`, invalid, "malformed secret reference" + andOwn},
		{"service", "secret_name", `^is empty`, invalid, "malformed secret reference" + andOwn},
		{"service", "config_id", `^is empty`, invalid, "malformed config reference" + andOwn},
		{"service", "config_name", `^is empty`, invalid, "malformed config reference" + andOwn},
		{
			"service", "file.name", `^(secret|config)s (\S+) and (\S+) use the same file (.+)`, invalid,
			"{1} references '{2}' and '{3}' have a conflicting target: '{4}'",
		},
	}
}

func networkWordings() []wording {
	return []wording{
		{"network", "", `^is in use by the (service|task)s (.+)`, refused, "network {id} is in use by {1} {2}"},
		{
			"network", "", `^the services ([^\s,]+).* publish ports`, refused,
			"ingress network cannot be removed because service {1} depends on it" + andOwn,
		},
		{"network", "spec.ingress", `^there already is .* \((\w+)\)`, codes.AlreadyExists, "ingress network ({1}) is already present" + andOwn},
		{"network", "spec.attachable", `ingress network`, invalid, "ingress network cannot be attachable"},
		{"service", "", `there is no ingress network`, refused, "service needs ingress network, but no ingress network is present"},
		{
			"service", "networks.target", `^(\S+) is the ingress network`, invalid,
			`Service cannot be explicitly attached to the ingress network "{1}"`,
		},
		{"service", "networks.target", `^network \S+ not found`, invalid, "{0}"},
		{"service", "published_port", `is published twice`, invalid, "EndpointSpec: duplicate published ports provided" + andOwn},
		{
			"service", "published_port", `^port (\d+)/\w+ is already in use by service (\S+) (.+)`, invalid,
			"port '{1}' is already in use by service '{2}' {3}",
		},
		{"service", "publish_mode", `in dnsrr mode`, invalid, "EndpointSpec: port published with ingress mode can't be used with dnsrr mode"},
	}
}

func serviceWordings() []wording {
	const negative = `must not be negative`
	return []wording{
		{"service", "spec.mode", `^cannot be changed`, codes.Unimplemented, "service mode change is not allowed"},
		{"service", "", `^does not have a previous spec.*`, refused, "service {id} {0}"},
		{"service", "spec.update", `^a job cannot`, invalid, "Jobs may not have an update config"},
		{"service", "update.delay", negative, invalid, "TaskSpec: update-delay cannot be negative"},
		{"service", "update.monitor", negative, invalid, "TaskSpec: update-monitor cannot be negative"},
		{"service", "update.max_failure_ratio", ``, invalid, "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1"},
		{"service", "restart.delay", negative, invalid, "TaskSpec: restart-delay cannot be negative"},
		{"service", "restart.window", negative, invalid, "TaskSpec: restart-window cannot be negative"},
		{"service", "placement.constraints", `not a valid constraint`, codes.Unknown, "constraint expected one operator from ==, !=" + andOwn},
		{"service", "placement.constraints", ``, codes.Unknown, ownText},
	}
}

func taskWordings() []wording {
	const tooShort = " in HealthConfig cannot be less than 1ms"
	return []wording{
		{"service", "nano_cpus", `^is (\S+) CPUs`, invalid, "invalid cpu value {1}: Must be at least 0.001" + andOwn},
		{"service", "memory_bytes", `^is (\S+) bytes`, invalid, "invalid memory value {1}: Must be at least 4MiB" + andOwn},
		{"service", "container.image", `^is empty`, invalid, "ContainerSpec: image reference must be provided" + andOwn},
		{
			"service", "container.image", `^(".*") is not a valid image reference(.*)`, invalid,
			"ContainerSpec: {1} is not a valid repository/tag{2}",
		},
		{"service", "mounts.target", `^(.+) is mounted twice`, invalid, "ContainerSpec: duplicate mount point: {1}"},
		{"service", "healthcheck.interval", ``, invalid, "ContainerSpec: Interval" + tooShort},
		{"service", "healthcheck.timeout", ``, invalid, "ContainerSpec: Timeout" + tooShort},
		{"service", "healthcheck.start_period", ``, invalid, "ContainerSpec: StartPeriod" + tooShort},
		{"service", "healthcheck.start_interval", ``, invalid, "ContainerSpec: StartInterval" + tooShort},
		{"service", "healthcheck.retries", ``, invalid, "ContainerSpec: Retries in HealthConfig cannot be negative"},
	}
}

func clusterWordings() []wording {
	const member = "node {id} is a cluster manager and is a member of the raft cluster"
	return []wording{
		{"node", "", `^is a cluster manager`, refused, member + ". It must be demoted to worker before removal"},
		{"node", "", `^is a manager and still a member`, refused, member},
		{"node", "", `^is not down`, refused, "node {id} is not down and can't be removed"},
		{"cluster", nameField, `^must be (\w+)`, invalid, `swarm spec must be named "{1}"`},
		{"cluster", "node_cert_expiry", `must be at least (\S+)`, invalid, "minimum certificate expiry time is: {1}"},
		{"cluster", "heartbeat_period", `must not be negative`, invalid, "heartbeat time period cannot be a negative duration"},
	}
}

// jsonWordings are for the errors that only a managerd finds, when it converts Docker's JSON. An engine finds them itself.
func jsonWordings() []wording {
	const unknown = `^"(.*)" is not supported`
	return []wording{
		{"", "Availability", unknown, invalid, `invalid Availability: "{1}"`},
		{"", "Role", unknown, invalid, `invalid Role: "{1}"`},
		{"", "EndpointSpec.Mode", unknown, invalid, `invalid resolution mode: "{1}"`},
		{"", "RestartPolicy.Condition", unknown, invalid, `invalid RestartCondition: "{1}"`},
		{"", "Config.FailureAction", unknown, invalid, "unrecognized update failure action {1}"},
		{"", "Config.Order", unknown, invalid, "unrecognized update order {1}"},
		{"", "Mode", `^must specify only one service mode`, invalid, "{0}"},
		{"", "EnableIPv4", `^IPv4 cannot be disabled`, invalid, "IPv4 cannot be disabled in a Swarm scoped network"},
	}
}
