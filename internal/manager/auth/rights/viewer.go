package rights

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/cli/yamltext"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/hidden"
)

// This file removes from replies what people who may only read must not see.

// message is a reply that can be copied.
type message interface {
	Marshal() ([]byte, error)
	Unmarshal(data []byte) error
}

// RedactForViewer returns a copy of a reply without what a viewer may not see: the data of configs, join tokens, and the values that
// package hidden lists. It goes through the whole reply, so that no service has to think of it. Only who renders an object as text must
// redact it first. The request may be nil.
func RedactForViewer(viewer call.Caller, request, reply any) (any, error) {
	m, ok := reply.(message)
	if !ok { // of gRPC's own services, or from the leader, which has removed it
		return reply, nil
	}
	data, err := m.Marshal()
	if err != nil {
		return nil, err
	}
	out := reflect.New(reflect.TypeOf(reply).Elem())
	if err := out.Interface().(message).Unmarshal(data); err != nil { //nolint:errcheck // it has the type of m
		return nil, err
	}

	hide(out)
	hideValues(viewer, stackIn(request), out.Interface())
	return out.Interface(), nil
}

// WithoutValues returns an object without the values that a caller may not see. Use it for an object that a text in the reply may quote,
// because RedactForViewer cannot look into such a text.
func WithoutValues[T interface{ Copy() T }](c call.Caller, o T) T {
	if c.IsViewer() {
		o = o.Copy()
		hideValues(c, "", o)
	}
	return o
}

func hideValues(viewer call.Caller, stack string, m any) {
	if s := viewer.Scope(); !s.GetAllow().GetEnv() {
		hidden.Replace(m, stack, func(owner string) bool { return slices.Contains(s.GetStacks(), owner) })
	}
}

// stackIn returns the stack that a request is about, if the reply does not name it.
func stackIn(request any) string {
	switch r := request.(type) {
	case *holdfast.GetReleaseRequest:
		return r.Name
	case *holdfast.StackHistoryRequest:
		return r.Name
	}
	return ""
}

// hide clears everything below v that viewers may not see.
func hide(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			hide(v.Elem())
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			return
		}
		for i := range v.Len() {
			hide(v.Index(i))
		}
	case reflect.Struct:
		if !v.CanAddr() {
			return
		}
		switch m := v.Addr().Interface().(type) {
		case *api.ConfigSpec:
			m.Data = nil
		case *api.JoinTokens:
			*m = api.JoinTokens{}
		case *api.AcceptancePolicy_RoleAdmissionPolicy_Secret: // the hash of a password
			m.Data = nil
		case *api.Release: // the request has the Compose file, and the digest would confirm a guess
			m.Request, m.Digest, m.Undo = nil, nil, nil
		case *holdfast.FieldDiff:
			m.Lines = nil
		case *holdfast.GetReleaseResponse:
			m.Compose = withoutContent(m.Compose)
		}
		for i := range v.NumField() {
			hide(v.Field(i))
		}
	}
}

// withoutContent returns a Compose file without the data that is written in it. Of a file that it cannot read, it returns nothing.
func withoutContent(compose string) string {
	var file map[string]any
	if yaml.Unmarshal([]byte(compose), &file) != nil {
		return ""
	}
	if file["configs"] == nil {
		return compose
	}
	configs, ok := file["configs"].(map[string]any)
	if !ok {
		return ""
	}

	isExtension := func(key string, _ any) bool { return strings.HasPrefix(key, "x-") } // an anchor there may have the data
	maps.DeleteFunc(file, isExtension)
	for _, value := range configs {
		config, ok := value.(map[string]any)
		if !ok && value != nil {
			return ""
		}
		delete(config, "content")
		maps.DeleteFunc(config, isExtension)
	}

	text, err := yamltext.Compose(file)
	if err != nil {
		return ""
	}
	return string(text)
}
