package fielddiff

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"math"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// encodeField returns the value of a whole field as protobuf JSON, or "" if v is invalid.
func encodeField(fd protoreflect.FieldDescriptor, v protoreflect.Value) string {
	if !v.IsValid() {
		return ""
	}
	var b strings.Builder
	writeField(&b, fd, v)
	return b.String()
}

// encodeValue returns one value as protobuf JSON, or "" if v is invalid: a field, or an element of a list or map.
func encodeValue(fd protoreflect.FieldDescriptor, v protoreflect.Value) string {
	if !v.IsValid() {
		return ""
	}
	var b strings.Builder
	writeValue(&b, fd, v)
	return b.String()
}

// encodeText returns a text as protobuf JSON.
func encodeText(s string) string {
	var b strings.Builder
	writeText(&b, s)
	return b.String()
}

func writeField(b *strings.Builder, fd protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch {
	case fd.IsMap():
		b.WriteByte('{')
		for i, key := range sortedKeys(v.Map()) {
			if i > 0 {
				b.WriteByte(',')
			}
			writeText(b, key.String())
			b.WriteByte(':')
			writeValue(b, fd.MapValue(), v.Map().Get(key))
		}
		b.WriteByte('}')
	case fd.IsList():
		b.WriteByte('[')
		for i := range v.List().Len() {
			if i > 0 {
				b.WriteByte(',')
			}
			writeValue(b, fd, v.List().Get(i))
		}
		b.WriteByte(']')
	default:
		writeValue(b, fd, v)
	}
}

func writeValue(b *strings.Builder, fd protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch fd.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		writeMessage(b, v.Message())
	case protoreflect.EnumKind:
		if value := fd.Enum().Values().ByNumber(v.Enum()); value != nil {
			writeText(b, string(value.Name()))
		} else {
			b.WriteString(strconv.Itoa(int(v.Enum())))
		}
	case protoreflect.StringKind:
		writeText(b, v.String())
	case protoreflect.BytesKind:
		writeText(b, base64.StdEncoding.EncodeToString(v.Bytes()))
	case protoreflect.FloatKind:
		writeFloat(b, v.Float(), 32)
	case protoreflect.DoubleKind:
		writeFloat(b, v.Float(), 64)
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind,
		protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		writeText(b, v.String())
	default: // booleans, and numbers that JSON can represent exactly
		b.WriteString(v.String())
	}
}

// writeMessage writes a message. The content of an Any is written as type and bytes, because
// its type may not be known here.
func writeMessage(b *strings.Builder, m protoreflect.Message) {
	if single(m.Descriptor()) {
		if data, err := protojson.Marshal(m.Interface()); err == nil {
			b.Write(data)
			return
		} // an invalid time is written field by field
	}
	fields := m.Descriptor().Fields()
	b.WriteByte('{')
	first := true
	for i := range fields.Len() {
		fd := fields.Get(i)
		if !m.Has(fd) {
			continue
		}
		if !first {
			b.WriteByte(',')
		}
		first = false
		writeText(b, fd.JSONName())
		b.WriteByte(':')
		writeField(b, fd, m.Get(fd))
	}
	b.WriteByte('}')
}

// writeText writes a string like protobuf JSON, which does not escape the special characters of HTML.
func writeText(b *strings.Builder, s string) {
	var buf bytes.Buffer
	e := json.NewEncoder(&buf)
	e.SetEscapeHTML(false)
	if err := e.Encode(s); err != nil { // impossible for a string
		b.WriteString(strconv.Quote(s))
		return
	}
	b.Write(bytes.TrimSuffix(buf.Bytes(), []byte{'\n'}))
}

func writeFloat(b *strings.Builder, f float64, bits int) {
	switch {
	case math.IsNaN(f):
		b.WriteString(`"NaN"`)
	case math.IsInf(f, 1):
		b.WriteString(`"Infinity"`)
	case math.IsInf(f, -1):
		b.WriteString(`"-Infinity"`)
	default:
		b.WriteString(strconv.FormatFloat(f, 'g', -1, bits))
	}
}
