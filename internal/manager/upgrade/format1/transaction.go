package format1

import (
	"google.golang.org/protobuf/encoding/protowire"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/wire/protofield"
)

// transaction differs from today's only in the field with the changes.
type transaction struct {
	holdfast.Transaction
	actions [][]byte // each an encoded api.StoreAction
}

func decodeTransaction(data []byte) (*transaction, error) {
	const fieldActions = 10
	actions, rest, err := cutField(data, fieldActions)
	if err != nil {
		return nil, err
	}
	t := &transaction{actions: actions}
	return t, t.Unmarshal(rest)
}

// cutField returns the values of a length-delimited field in an encoded message, and the message without that field.
func cutField(data []byte, field protowire.Number) (values [][]byte, rest []byte, err error) {
	for f, err := range protofield.All(data) {
		switch {
		case err != nil:
			return nil, nil, damaged("%v", err)
		case f.Is(field, protowire.BytesType):
			values = append(values, f.Bytes)
		default:
			rest = append(rest, f.Raw...)
		}
	}
	return values, rest, nil
}

// target returns the object of an action, or nil if format 1 did not have its kind.
func target(a *api.StoreAction) (holdfast.Kind, api.StoreObject) {
	switch t := a.Target.(type) {
	case *api.StoreAction_Cluster:
		return holdfast.Kind_KIND_CLUSTER, t.Cluster
	case *api.StoreAction_Node:
		return holdfast.Kind_KIND_NODE, t.Node
	case *api.StoreAction_Network:
		return holdfast.Kind_KIND_NETWORK, t.Network
	case *api.StoreAction_Service:
		return holdfast.Kind_KIND_SERVICE, t.Service
	case *api.StoreAction_Task:
		return holdfast.Kind_KIND_TASK, t.Task
	case *api.StoreAction_Secret:
		return holdfast.Kind_KIND_SECRET, t.Secret
	case *api.StoreAction_Config:
		return holdfast.Kind_KIND_CONFIG, t.Config
	}
	return 0, nil
}
