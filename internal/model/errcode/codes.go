package errcode

import "holdfast/errkind"

// The codes. Their messages in definition show their arguments.
const (
	NotFound            Code = "NOT_FOUND"
	NameTaken           Code = "NAME_TAKEN"
	ObjectChanged       Code = "OBJECT_CHANGED"
	SpecChanged         Code = "SPEC_CHANGED"
	Empty               Code = "EMPTY"
	Negative            Code = "NEGATIVE"
	TooShort            Code = "TOO_SHORT"
	Unsupported         Code = "UNSUPPORTED"
	OnlyOne             Code = "ONLY_ONE"
	Immutable           Code = "IMMUTABLE"
	ImmutableValue      Code = "IMMUTABLE_VALUE"
	OnlyLabelsChange    Code = "ONLY_LABELS_CHANGE"
	NameTooLong         Code = "NAME_TOO_LONG"
	InvalidName         Code = "INVALID_NAME"
	WrongClusterName    Code = "WRONG_CLUSTER_NAME"
	DataTooLarge        Code = "DATA_TOO_LARGE"
	UsedByService       Code = "USED_BY_SERVICE" // by exactly one
	UsedByServices      Code = "USED_BY_SERVICES"
	UsedByTasks         Code = "USED_BY_TASKS"
	DataNotFound        Code = "DATA_NOT_FOUND"
	FileConflict        Code = "FILE_CONFLICT"
	NetworkNotFound     Code = "NETWORK_NOT_FOUND"
	IngressInUse        Code = "INGRESS_IN_USE" // the second argument is the first of the services
	IngressExists       Code = "INGRESS_EXISTS"
	IngressAttachable   Code = "INGRESS_ATTACHABLE"
	AttachedToIngress   Code = "ATTACHED_TO_INGRESS"
	NoIngress           Code = "NO_INGRESS"
	IngressWithDNSRR    Code = "INGRESS_WITH_DNSRR"
	PublishedTwice      Code = "PUBLISHED_TWICE"
	PortInUse           Code = "PORT_IN_USE"
	IPv4Disabled        Code = "IPV4_DISABLED"
	NoPreviousSpec      Code = "NO_PREVIOUS_SPEC"
	AlreadyRolledBack   Code = "ALREADY_ROLLED_BACK"
	AlreadyAborted      Code = "ALREADY_ABORTED"
	JobWithUpdateConfig Code = "JOB_WITH_UPDATE_CONFIG"
	InvalidConstraint   Code = "INVALID_CONSTRAINT"
	TooLittleCPU        Code = "TOO_LITTLE_CPU"
	TooLittleMemory     Code = "TOO_LITTLE_MEMORY"
	InvalidImage        Code = "INVALID_IMAGE"
	MountedTwice        Code = "MOUNTED_TWICE"
	NodeIsMember        Code = "NODE_IS_MEMBER"
	NodeIsManagerEngine Code = "NODE_IS_MANAGER_ENGINE"
	NodeNotDown         Code = "NODE_NOT_DOWN"
	InvalidToken        Code = "INVALID_TOKEN"
	NoToken             Code = "NO_TOKEN"
	Missing             Code = "MISSING"
	NotAttachable       Code = "NOT_ATTACHABLE"
	OutsideSubnet       Code = "OUTSIDE_SUBNET"
	ReservedLabel       Code = "RESERVED_LABEL"
	IngressDriver       Code = "INGRESS_DRIVER"
	PredefinedNetwork   Code = "PREDEFINED_NETWORK"
	WrongDataName       Code = "WRONG_DATA_NAME"
	InvalidTemplate     Code = "INVALID_TEMPLATE"
	ConstraintKey       Code = "CONSTRAINT_KEY"
	ConstraintValue     Code = "CONSTRAINT_VALUE"
	VolumeInUse         Code = "VOLUME_IN_USE"
	SecretNotFound      Code = "SECRET_NOT_FOUND"
)

type definition struct {
	code    Code
	kind    errkind.Kind
	message string // see Expand
}

func (c Code) definition() (kind errkind.Kind, message string) {
	for _, d := range definitions() {
		if d.code == c {
			return d.kind, d.message
		}
	}
	return errkind.Internal, string(c)
}

func definitions() []definition {
	const invalid, refused, exists, stale = errkind.Invalid, errkind.Refused, errkind.Exists, errkind.OutOfSequence
	return []definition{
		{NotFound, errkind.NotFound, "not found"},
		{NameTaken, exists, "name conflicts with an existing object: {1} is {2}"},
		{ObjectChanged, stale, "update out of sequence: the change was made from revision {1}, the object is now at {2}"},
		{SpecChanged, stale, "update out of sequence: the change was made from revision {1}, the spec last changed at {2}"},
		{Empty, invalid, "is empty"},
		{Negative, invalid, "is {1}, must not be negative"},
		{TooShort, invalid, "is {1}, must be at least {2}"},
		{Unsupported, invalid, "{1q} is not supported"},
		{OnlyOne, invalid, "must specify only one {1}"},
		{Immutable, invalid, "cannot be changed"},
		{ImmutableValue, invalid, "cannot be changed from {1} to {2}"},
		{OnlyLabelsChange, invalid, "cannot be changed: only the labels can be updated"},
		{NameTooLong, invalid, "has {1} characters, at most {2} are allowed"},
		{InvalidName, invalid, "{1q} is not a valid name"},
		{WrongClusterName, invalid, "must be {1}, is {2q}"},
		{DataTooLarge, errkind.Limit, "has {1} bytes, must be smaller than {2}"},
		{UsedByService, refused, "is in use by the services {1}"},
		{UsedByServices, refused, "is in use by the services {1}"},
		{UsedByTasks, refused, "is in use by the tasks {1}"},
		{DataNotFound, invalid, "{1} {2} ({3}) not found"},
		{FileConflict, invalid, "{1}s {2} and {3} use the same file {4}"},
		{NetworkNotFound, invalid, "network {1} not found"},
		{IngressInUse, refused, "the services {1} publish ports through it"},
		{IngressExists, exists, "there already is an ingress network: {1} ({2})"},
		{IngressAttachable, invalid, "an ingress network cannot be attachable"},
		{AttachedToIngress, invalid, "{1} is the ingress network, which services cannot be attached to"},
		{NoIngress, refused, "ports cannot be published, because there is no ingress network"},
		{IngressWithDNSRR, invalid, "a port cannot be published through the ingress network in dnsrr mode"},
		{PublishedTwice, invalid, "{1} is published twice"},
		{PortInUse, refused, "port {1}/{2} is already in use by service {3} ({4}) as {5}"},
		{IPv4Disabled, invalid, "IPv4 cannot be disabled in a network of the cluster"},
		{NoPreviousSpec, refused, "does not have a previous spec to roll back to"},
		{AlreadyRolledBack, refused, "does not have a previous spec: its failed update was already rolled back"},
		{AlreadyAborted, refused, "does not have a previous spec: its canaries were already aborted"},
		{JobWithUpdateConfig, invalid, "a job cannot have an update config"},
		{InvalidConstraint, invalid, "{1q} is not a valid constraint"},
		{TooLittleCPU, invalid, "is {1} CPUs, must be 0 or at least 0.001"},
		{TooLittleMemory, invalid, "is {1} bytes, must be 0 or at least 4 MiB"},
		{InvalidImage, invalid, "{1q} is not a valid image reference: {2}"},
		{MountedTwice, invalid, "{1} is mounted twice"},
		{NodeIsMember, refused, "is a manager and still a member of the cluster"},
		{NodeIsManagerEngine, refused, "is a cluster manager, and must be demoted to worker before removal"},
		{NodeNotDown, refused, "is not down"},
		{InvalidToken, invalid, "is not a valid join token of this cluster"},
		{NoToken, errkind.NotAllowed, "a certificate request requires a join token or the node's current certificate"},
		{Missing, invalid, "is missing"},
		{NotAttachable, errkind.NotAllowed, "is not attachable, so only services can use it"},
		{OutsideSubnet, invalid, "{1} is not within the subnet {2}"},
		{ReservedLabel, invalid, "the label {1} is reserved"},
		{IngressDriver, invalid, "an ingress network cannot have the driver {1}"},
		{PredefinedNetwork, refused, "is predefined and cannot be removed"},
		{WrongDataName, invalid, "{1} {2} has the name {3}, not {4}"},
		{InvalidTemplate, invalid, "the template cannot be expanded: {1}"},
		{ConstraintKey, invalid, "{1q}: the key {2q} is not valid"},
		{ConstraintValue, invalid, "{1q}: the value {2q} is not valid"},
		{VolumeInUse, refused, "is used by the task {1}"},
		{SecretNotFound, invalid, "secret {1} not found"},
	}
}
