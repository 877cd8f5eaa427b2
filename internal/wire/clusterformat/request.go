package clusterformat

import (
	"fmt"
	"reflect"

	"github.com/gogo/protobuf/proto"

	"holdfast/api"
)

// firstOwnField is the lowest number of the fields that Holdfast adds to SwarmKit's messages.
const firstOwnField = 1000

// CheckRequest is Check for a client. A cluster below the oldest format may still have a leader that runs it. Nothing records which of
// Holdfast's fields that leader would ignore, so the request must use none. The settings of the cluster pass, since they contain the hold.
func CheckRequest(format uint32, request any) error {
	if _, hasHold := request.(*api.UpdateClusterRequest); format >= Oldest || hasHold {
		return Check(format, request)
	}

	for m := range messagesIn(request) {
		if m.Type() == reflect.TypeFor[api.Meta]() { // a client only sends it back
			continue
		}
		for i, field := range proto.GetProperties(m.Type()).Prop {
			if field.Tag >= firstOwnField && hasValue(m.Field(i)) {
				return Refusal(fmt.Sprintf("requests of this client with the field %s", field.OrigName), Oldest, format)
			}
		}
	}
	return nil
}
