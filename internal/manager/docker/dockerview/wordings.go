package dockerview

import (
	"fmt"
	"slices"

	"google.golang.org/grpc/codes"

	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
)

const (
	invalid = codes.InvalidArgument
	refused = codes.FailedPrecondition

	data      = "secret config"
	nameField = "annotations.name"
	andOwn    = ": " + ownText
	anyError  = ""

	outOfSequence = "update out of sequence: "
)

// wordings lists the errors that a Docker swarm has too. The first match counts. TestAnswersBesideStockSwarm in test/engines provokes
// them, and compares the results with a real swarm's.
func wordings() []wording {
	return slices.Concat(
		objectWordings(), nameWordings(), dataWordings(), networkWordings(), serviceWordings(), taskWordings(), clusterWordings(),
		volumeWordings(), jsonWordings(),
	)
}

func objectWordings() []wording {
	const changed = outOfSequence + "{object} {id}: the change was made from revision {1}, "
	return []wording{
		{"", "", errcode.NotFound, codes.NotFound, "{object} {id} not found"},
		{"", "", errcode.ObjectChanged, codes.Unknown, changed + "the object is now at {2}"},
		{"", "", errcode.SpecChanged, codes.Unknown, changed + "the spec last changed at {2}"},
	}
}

func nameWordings() []wording {
	const (
		taken       = "name conflicts with an existing object"
		invalidData = "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end character must be [a-zA-Z0-9]" + andOwn
	)
	return []wording{
		{"service", "", errcode.NameTaken, codes.AlreadyExists, taken + ": service {id} already exists"},
		{"network", "", errcode.NameTaken, codes.AlreadyExists, "network with name {id} already exists: " + taken},
		{"volume", "", errcode.NameTaken, codes.AlreadyExists, taken + ": volume {id} already exists"},
		{"", "", errcode.NameTaken, codes.AlreadyExists, "{object} {id} already exists: " + taken},
		{"service", nameField, errcode.ImmutableValue, codes.Unimplemented, "renaming services is not supported" + andOwn},
		{data, "", errcode.OnlyLabelsChange, invalid, "only updates to Labels are allowed" + andOwn},
		{data, nameField, errcode.Empty, invalid, "name must be provided"},
		{data, nameField, errcode.NameTooLong, invalid, invalidData},
		{data, nameField, errcode.InvalidName, invalid, invalidData},
		{"service network volume", nameField, errcode.Empty, invalid, "meta: name must be provided"},
		{"service network", nameField, errcode.NameTooLong, invalid, "name must be 63 characters or fewer" + andOwn},
		{"service network", nameField, errcode.InvalidName, invalid, "name must be valid as a DNS name component" + andOwn},
	}
}

func dataWordings() []wording {
	const size = "{object} data must be larger than 0 and less than "
	return []wording{
		{"secret", "spec.data", errcode.Empty, invalid, fmt.Sprint(size, kinds.SecretLimit, " bytes")},
		{"config", "spec.data", errcode.Empty, invalid, fmt.Sprint(size, kinds.ConfigLimit, " bytes")},
		{data, "spec.data", errcode.DataTooLarge, invalid, size + "{2} bytes" + andOwn},
		{data, "", errcode.UsedByService, invalid, "{object} '{id}' is in use by the following service: {1}"},
		{data, "", errcode.UsedByServices, invalid, "{object} '{id}' is in use by the following services: {1}"},
		{"service", "_id", errcode.DataNotFound, invalid, "{1} not found: {3}" + andOwn},
		{"service", "secret_id", errcode.Empty, invalid, "malformed secret reference" + andOwn},
		{"service", "secret_name", errcode.Empty, invalid, "malformed secret reference" + andOwn},
		{"service", "config_id", errcode.Empty, invalid, "malformed config reference" + andOwn},
		{"service", "config_name", errcode.Empty, invalid, "malformed config reference" + andOwn},
		{"service", "_name", errcode.WrongDataName, invalid, "{1} not found: {4}" + andOwn},
		{"service", "secrets.file", errcode.Empty, invalid, "malformed secret reference, no target provided" + andOwn},
		{"service", "configs.file", errcode.Empty, invalid, "invalid Config: either File or Runtime should be set" + andOwn},
		{"service", "secrets.file.name", errcode.Empty, invalid, "malformed file secret reference, invalid target file name provided"},
		{"service", "configs.file.name", errcode.Empty, invalid, "malformed file config reference, invalid target file name provided"},
		{"secret", "spec.driver.name", errcode.Empty, invalid, "secret driver must have a name"},
		{"service", "file.name", errcode.FileConflict, invalid, "{1} references '{2}' and '{3}' have a conflicting target: '{4}'"},
	}
}

func networkWordings() []wording {
	const (
		port     = "published_port"
		pool     = "invalid network config:\n"
		outside  = "parent subnet {2} doesn't contain "
		reserved = "label {1} is for internally created predefined networks and cannot be applied by users"
	)
	return []wording{
		{"network", "", errcode.UsedByService, refused, "network {id} is in use by service {1}"},
		{"network", "", errcode.UsedByServices, refused, "network {id} is in use by service {1}"},
		{"network", "", errcode.UsedByTasks, refused, "network {id} is in use by task {1}"},
		{"network", "", errcode.IngressInUse, refused, "ingress network cannot be removed because service {2} depends on it" + andOwn},
		{"network", "", errcode.IngressExists, codes.AlreadyExists, "ingress network ({2}) is already present" + andOwn},
		{"network", "", errcode.IngressAttachable, invalid, "ingress network cannot be attachable"},
		{"network", "", errcode.IngressDriver, codes.PermissionDenied, "Ingress network can only be global scope network" + andOwn},
		{"network", "", errcode.ReservedLabel, codes.PermissionDenied, reserved},
		{"network", "", errcode.PredefinedNetwork, codes.PermissionDenied, "{id} is a pre-defined network and cannot be removed"},
		{"network", "", errcode.NotAttachable, codes.PermissionDenied, "network {id} not manually attachable"},
		{"network", "range", errcode.OutsideSubnet, invalid, pool + "invalid ip-range {1}: " + outside + "ip-range"},
		{"network", "gateway", errcode.OutsideSubnet, invalid, pool + "invalid gateway {1}: " + outside + "this address"},
		{"network", "subnet", errcode.Empty, invalid, pool + "invalid subnet : invalid CIDR block notation" + andOwn},
		{"service", "", errcode.NoIngress, refused, "service needs ingress network, but no ingress network is present"},
		{"service", "networks.target", errcode.AttachedToIngress, invalid, "Service cannot be explicitly attached to the ingress network {1q}"},
		{"service", "networks.target", errcode.NetworkNotFound, invalid, "network {1} not found"},
		{"service", port, errcode.PublishedTwice, invalid, "EndpointSpec: duplicate published ports provided" + andOwn},
		{"service", port, errcode.PortInUse, invalid, "port '{1}' is already in use by service '{3}' ({4}) as {5}"},
		{"service", "", errcode.IngressWithDNSRR, invalid, "EndpointSpec: port published with ingress mode can't be used with dnsrr mode"},
	}
}

func serviceWordings() []wording {
	const noPrevious, constraints = "service {id} does not have a previous spec", "placement.constraints"
	return []wording{
		{"service", "spec.mode", errcode.Immutable, codes.Unimplemented, "service mode change is not allowed"},
		{"service", "", errcode.NoPreviousSpec, refused, noPrevious + " to roll back to"},
		{"service", "", errcode.AlreadyRolledBack, refused, noPrevious + ": its failed update was already rolled back"},
		{"service", "", errcode.AlreadyAborted, refused, noPrevious + ": its canaries were already aborted"},
		{"service", "", errcode.JobWithUpdateConfig, invalid, "Jobs may not have an update config"},
		{"service", "replicas", errcode.Negative, invalid, "Number of replicas must be non-negative"},
		{"service", "max_concurrent", errcode.Negative, invalid, "Maximum concurrent jobs must not be negative"},
		{"service", "total_completions", errcode.Negative, invalid, "Total completed jobs must not be negative"},
		{"service", "update.delay", errcode.Negative, invalid, "TaskSpec: update-delay cannot be negative"},
		{"service", "update.monitor", errcode.Negative, invalid, "TaskSpec: update-monitor cannot be negative"},
		{"service", "update.max_failure_ratio", anyError, invalid, "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1"},
		{"service", "restart.delay", errcode.Negative, invalid, "TaskSpec: restart-delay cannot be negative"},
		{"service", "restart.window", errcode.Negative, invalid, "TaskSpec: restart-window cannot be negative"},
		{"service", constraints, errcode.InvalidConstraint, codes.Unknown, "constraint expected one operator from ==, !=" + andOwn},
		{"service", constraints, errcode.ConstraintKey, codes.Unknown, "key '{2}' is invalid" + andOwn},
		{"service", constraints, errcode.ConstraintValue, codes.Unknown, "value '{2}' is invalid" + andOwn},
		{"service", constraints, anyError, codes.Unknown, ownText},
	}
}

func taskWordings() []wording {
	const tooShort = " in HealthConfig cannot be less than 1ms"
	return []wording{
		{"service", "", errcode.TooLittleCPU, invalid, "invalid cpu value {1}: Must be at least 0.001" + andOwn},
		{"service", "memory_bytes", errcode.TooLittleMemory, invalid, "invalid memory value {1}: Must be at least 4MiB" + andOwn},
		{"service", "container.image", errcode.Empty, invalid, "ContainerSpec: image reference must be provided" + andOwn},
		{"service", "container.image", errcode.InvalidImage, invalid, "ContainerSpec: {1q} is not a valid repository/tag: {2}"},
		{"service", "mounts.target", errcode.MountedTwice, invalid, "ContainerSpec: duplicate mount point: {1}"},
		{"service", "env", errcode.InvalidTemplate, invalid, "expanding env failed" + andOwn},
		{"service", "hostname", errcode.InvalidTemplate, invalid, "expanding hostname failed" + andOwn},
		{"service", "", errcode.InvalidTemplate, invalid, "expanding mounts failed" + andOwn}, // no other field has templates
		{"service", "healthcheck.interval", anyError, invalid, "ContainerSpec: Interval" + tooShort},
		{"service", "healthcheck.timeout", anyError, invalid, "ContainerSpec: Timeout" + tooShort},
		{"service", "healthcheck.start_period", anyError, invalid, "ContainerSpec: StartPeriod" + tooShort},
		{"service", "healthcheck.start_interval", anyError, invalid, "ContainerSpec: StartInterval" + tooShort},
		{"service", "healthcheck.retries", anyError, invalid, "ContainerSpec: Retries in HealthConfig cannot be negative"},
	}
}

func clusterWordings() []wording {
	const member = "node {id} is a cluster manager and is a member of the raft cluster"
	const needsToken = "A valid join token is necessary to join this cluster"
	return []wording{
		{"node", "", errcode.NodeIsManagerEngine, refused, member + ". It must be demoted to worker before removal"},
		{"node", "", errcode.NodeIsMember, refused, member},
		{"node", "", errcode.NodeNotDown, refused, "node {id} is not down and can't be removed"},
		{"", "token", errcode.InvalidToken, invalid, needsToken},
		{"", "", errcode.NoToken, invalid, needsToken},
		{"cluster", nameField, errcode.WrongClusterName, invalid, "swarm spec must be named {1q}"},
		{"cluster", "node_cert_expiry", errcode.TooShort, invalid, "minimum certificate expiry time is: {2}"},
		{"cluster", "heartbeat_period", errcode.Negative, invalid, "heartbeat time period cannot be a negative duration"},
	}
}

func volumeWordings() []wording {
	return []wording{
		{"volume", "", errcode.VolumeInUse, refused, "volume is still in use" + andOwn},
		{"volume", "", errcode.SecretNotFound, invalid, "secret not found: {1}"},
		{"volume", "access_type", errcode.Empty, invalid, "Volume AccessMode must specify either Mount or Block access type"},
		{"volume", "access_mode", errcode.Empty, invalid, "AccessMode must not be nil"},
	}
}

// jsonWordings are for the errors that only a managerd finds, when it converts Docker's JSON. An engine finds them itself.
func jsonWordings() []wording {
	const unknown = errcode.Unsupported
	return []wording{
		{"", "Availability", unknown, invalid, "invalid Availability: {1q}"},
		{"", "Role", unknown, invalid, "invalid Role: {1q}"},
		{"", "Availability", errcode.Empty, invalid, `invalid Availability: ""`},
		{"", "Role", errcode.Empty, invalid, `invalid Role: ""`},
		{"", "Mounts.Type", unknown, invalid, "invalid MountType: {1q}"},
		{"", "BindOptions.Propagation", unknown, invalid, "invalid MountPropagation: {1q}"},
		{"", "ExternalCAs.Protocol", unknown, invalid, "invalid protocol: {1q}"},
		{"", "ContainerSpec", errcode.Missing, invalid, "mismatched Runtime and *Spec fields" + andOwn},
		{"", "Runtime", unknown, invalid, "unsupported runtime" + andOwn},
		{"", "EndpointSpec.Mode", unknown, invalid, "invalid resolution mode: {1q}"},
		{"", "RestartPolicy.Condition", unknown, invalid, "invalid RestartCondition: {1q}"},
		{"", "Config.FailureAction", unknown, invalid, "unrecognized update failure action {1}"},
		{"", "Config.Order", unknown, invalid, "unrecognized update order {1}"},
		{"", "Mode", errcode.OnlyOne, invalid, "must specify only one {1}"},
		{"", "", errcode.IPv4Disabled, invalid, "IPv4 cannot be disabled in a Swarm scoped network"},
	}
}
