package taskreason

import "strings"

// The values of NodeRefusal.Code. They say why a node does not get a task.
const (
	Removed         = "REMOVED"
	Down            = "DOWN"
	Drained         = "DRAINED"
	Paused          = "PAUSED"
	Constraint      = "CONSTRAINT" // the argument is the constraint
	Platform        = "PLATFORM"
	Resources       = "RESOURCES"
	MaxReplicas     = "MAX_REPLICAS"
	HostPort        = "HOST_PORT"
	RemovedNetwork  = "REMOVED_NETWORK"
	MaxVolumes      = "MAX_VOLUMES"
	VolumeGroup     = "VOLUME_GROUP"
	Failing         = "FAILING"
	EarlierCopy     = "EARLIER_COPY"     // the argument is the volume's name
	IncompleteCopy  = "INCOMPLETE_COPY"  // the argument is the volume's name
	OtherSlot       = "OTHER_SLOT"       // the argument is the volume's name
	Plugin          = "PLUGIN"           // the argument is the type and the name, such as "log fluentd"
	OldEngine       = "OLD_ENGINE"       // the argument is the version that is needed and the setting, such as "25 no-new-privileges"
	Topology        = "TOPOLOGY"         // the argument is the volume's name
	VolumeElsewhere = "VOLUME_ELSEWHERE" // the argument is the volume's name
	DriverRefuses   = "DRIVER_REFUSES"   // the argument is the volume's name
)

// Words returns the text of a refusal. It completes "2 nodes are …".
func Words(code, argument string) string {
	switch code {
	case Removed:
		return "no longer in the cluster"
	case Down:
		return "down"
	case Drained:
		return "drained"
	case Paused:
		return "paused"
	case Platform:
		return "on a different platform"
	case Resources:
		return "without enough free resources"
	case MaxReplicas:
		return "at the maximum of tasks per node"
	case HostPort:
		return "without a free host port"
	case RemovedNetwork:
		return "still in a removed network with the same name or subnet"
	case MaxVolumes:
		return "at the maximum of cluster volumes"
	case VolumeGroup:
		return "without enough volumes of the group"
	case Failing:
		return "known to fail the tasks of this service"
	}
	return wordsWithArgument(code, argument)
}

func wordsWithArgument(code, argument string) string {
	switch code {
	case Constraint:
		return "excluded by the constraint " + argument
	case EarlierCopy:
		return "holding an earlier copy of the volume " + argument
	case IncompleteCopy:
		return "holding an incomplete copy of the volume " + argument
	case OtherSlot:
		return "holding the volume " + argument + " of another slot"
	case Plugin:
		return "without the " + strings.Replace(argument, " ", " plugin ", 1)
	case OldEngine:
		return "without Engine " + strings.Replace(argument, " ", " or later for ", 1)
	case Topology:
		return "outside the topology of the volume " + argument
	case VolumeElsewhere:
		return "not where the volume " + argument + " is in use"
	case DriverRefuses:
		return "refused by the driver of the volume " + argument
	}
	return code
}
