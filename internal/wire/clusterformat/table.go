package clusterformat

import (
	"reflect"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// A manager runs a cluster in these two formats. It needs the older one for a rolling upgrade, and migrates any format before that.
const (
	Oldest = 7
	Newest = 8
)

// LocalVolumes is the format from which the cluster records the local volumes of its nodes.
const LocalVolumes = 8

// Outages is the format from which nodes record their outages.
const Outages = 8

// Settings returns the fields that only the newest format has: the stored ones, and those of requests that set them. A field stands for
// all fields of the message in it.
func Settings() Fields {
	return Fields{
		NewField[api.ClientScope]("Allow", "certificates that may read variables or logs"),
		NewField[api.Drain]("StopBoundTasks", "drains that stop only the tasks with local data"),
		NewField[api.Extension]("IndexedLabels", "indexes of labels"),
		NewField[api.Service]("StartedAt", "stopped services"),
		NewField[api.Service]("StoppedAt", "stopped services"),
		NewField[api.Node]("Outages", "records of outages"),
		NewField[holdfast.Object_LocalVolume]("LocalVolume", "records of local volumes"),
	}
}

// NewField returns a row of the table. what names the things that need the field, in the plural, for an error message.
func NewField[Message any](name, what string) Field {
	return Field{Message: reflect.TypeFor[Message](), Name: name, What: what}
}
