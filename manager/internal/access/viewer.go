package access

import (
	"reflect"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
)

// message is a reply that can be copied.
type message interface {
	Marshal() ([]byte, error)
	Unmarshal(data []byte) error
}

// ForViewer returns a copy of a reply without what viewers may not see: the data of configs, and join tokens. It goes
// through the whole reply, so that no service has to think of it.
func ForViewer(reply any) (any, error) {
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
	return out.Interface(), nil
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
		case *holdfast.FieldDiff: // its values may be whole objects
			text := strings.ToLower(m.Path + m.Old + m.New)
			if strings.Contains(text, "data") || strings.Contains(text, "token") {
				m.Old, m.New, m.Secret = "", "", true
			}
		}
		for i := range v.NumField() {
			hide(v.Field(i))
		}
	}
}
