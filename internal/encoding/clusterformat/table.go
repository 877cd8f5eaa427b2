package clusterformat

import "reflect"

// A manager runs a cluster in these two formats. It needs the older one for a rolling upgrade, and migrates any format before that.
const (
	Oldest = 7
	Newest = 8
)

// Settings returns the fields that only the newest format has: the stored ones, and those of requests that set them. A field stands for
// all fields of the message in it.
func Settings() Fields {
	return Fields{}
}

// NewField returns a row of the table. what names the things that need the field, in the plural, for an error message.
func NewField[Message any](name, what string) Field {
	return Field{Message: reflect.TypeFor[Message](), Name: name, What: what}
}
