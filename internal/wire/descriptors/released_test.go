package descriptors

import (
	"fmt"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"holdfast/internal/testsupport/compat"
)

func TestReleasedProtos(t *testing.T) {
	files, err := New()
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, name := range fileNames() {
		file, err := files.FindFileByPath(name)
		if err != nil {
			t.Fatal(err)
		}
		lines = append(lines, describeTypes(file.Messages(), file.Enums())...)
		for i := range file.Services().Len() {
			lines = append(lines, describeMethods(file.Services().Get(i).Methods())...)
		}
	}
	compat.Check(t, "proto", lines)
}

func describeMethods(methods protoreflect.MethodDescriptors) (lines []string) {
	stream := map[bool]string{true: "stream "}
	for i := range methods.Len() {
		m := methods.Get(i)
		lines = append(lines, fmt.Sprintf("rpc %s(%s%s) returns (%s%s)", m.FullName(),
			stream[m.IsStreamingClient()], m.Input().FullName(), stream[m.IsStreamingServer()], m.Output().FullName()))
	}
	return lines
}

func describeTypes(messages protoreflect.MessageDescriptors, enums protoreflect.EnumDescriptors) (lines []string) {
	for i := range enums.Len() {
		enum := enums.Get(i)
		for j := range enum.Values().Len() {
			value := enum.Values().Get(j)
			lines = append(lines, fmt.Sprintf("enum %s: %s = %d", enum.FullName(), value.Name(), value.Number()))
		}
	}
	for i := range messages.Len() {
		message := messages.Get(i)
		lines = append(lines, fmt.Sprintf("message %s", message.FullName()))
		for j := range message.Fields().Len() {
			lines = append(lines, fmt.Sprintf("message %s: %s", message.FullName(), describeField(message.Fields().Get(j))))
		}
		lines = append(lines, describeTypes(message.Messages(), message.Enums())...)
	}
	return lines
}

func describeField(f protoreflect.FieldDescriptor) string {
	typ := f.Kind().String()
	switch {
	case f.Message() != nil:
		typ = string(f.Message().FullName())
	case f.Enum() != nil:
		typ = string(f.Enum().FullName())
	}
	switch {
	case f.IsMap():
		typ = "map of " + typ
	case f.IsList():
		typ = "repeated " + typ
	case f.ContainingOneof() != nil:
		typ += " in oneof " + string(f.ContainingOneof().Name())
	}
	return fmt.Sprintf("%s = %d, %s, JSON %s", f.Name(), f.Number(), typ, f.JSONName())
}
