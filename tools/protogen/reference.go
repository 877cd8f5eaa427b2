package main

import (
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

const (
	referenceFile = "docs/reference/api.md"
	referenceHead = `# API

<!-- Generated from the .proto files by make generate. -->

The gRPC services of a manager. [The store in other languages](../program/other-languages.md) describes how to connect, and
[Consistency](consistency.md#headers) lists the headers. Every manager also serves gRPC reflection and health checks. Messages of the
package ` + "`docker.swarmkit.v1`" + ` are SwarmKit's, with additions; their fields are described in [api/](../../api).
`
	// ownPackage has the messages that the reference describes.
	ownPackage = "holdfast.v1"
)

// reference returns the Markdown for the services of the named files, and for Holdfast's own messages. files includes their imports.
func reference(names []string, files []*descriptorpb.FileDescriptorProto) (string, error) {
	all, err := protodesc.NewFiles(&descriptorpb.FileDescriptorSet{File: files})
	if err != nil {
		return "", err
	}
	var b strings.Builder
	for _, name := range slices.Sorted(slices.Values(names)) {
		file, err := all.FindFileByPath(name)
		if err != nil {
			return "", err
		}
		for i := range file.Services().Len() {
			describeService(&b, file.Services().Get(i))
		}
		if file.Package() == ownPackage {
			describeTypes(&b, file.Messages(), file.Enums())
		}
	}
	return b.String(), nil
}

func describeService(b *strings.Builder, s protoreflect.ServiceDescriptor) {
	heading(b, "## Service "+string(s.FullName()), s)
	b.WriteString("\n| Method | Request | Reply | |\n|---|---|---|---|\n")
	for i := range s.Methods().Len() {
		m := s.Methods().Get(i)
		fmt.Fprintf(b, "| `%s` | %s | %s | %s |\n", m.Name(),
			message(m.Input(), m.IsStreamingClient()), message(m.Output(), m.IsStreamingServer()), comment(m))
	}
}

func message(m protoreflect.MessageDescriptor, streams bool) string {
	if streams {
		return fmt.Sprintf("stream `%s`", m.Name())
	}
	return fmt.Sprintf("`%s`", m.Name())
}

func describeTypes(b *strings.Builder, messages protoreflect.MessageDescriptors, enums protoreflect.EnumDescriptors) {
	for i := range messages.Len() {
		m := messages.Get(i)
		if m.IsMapEntry() || m.Fields().Len() == 0 {
			continue
		}
		heading(b, "### "+shortName(m), m)
		b.WriteString("\n| Field | Type | |\n|---|---|---|\n")
		for j := range m.Fields().Len() {
			f := m.Fields().Get(j)
			fmt.Fprintf(b, "| `%s` | `%s` | %s |\n", f.Name(), typeOf(f), comment(f))
		}
		describeTypes(b, m.Messages(), m.Enums())
	}
	for i := range enums.Len() {
		e := enums.Get(i)
		heading(b, "### "+shortName(e), e)
		b.WriteString("\n| Value | |\n|---|---|\n")
		for j := range e.Values().Len() {
			fmt.Fprintf(b, "| `%s` | %s |\n", e.Values().Get(j).Name(), comment(e.Values().Get(j)))
		}
	}
}

func heading(b *strings.Builder, title string, d protoreflect.Descriptor) {
	fmt.Fprintf(b, "\n%s\n", title)
	if text := comment(d); text != "" {
		fmt.Fprintf(b, "\n%s\n", text)
	}
}

func shortName(d protoreflect.Descriptor) string {
	return strings.TrimPrefix(string(d.FullName()), ownPackage+".")
}

func typeOf(f protoreflect.FieldDescriptor) string {
	name := f.Kind().String()
	switch {
	case f.IsMap():
		return fmt.Sprintf("map<%s, %s>", typeOf(f.MapKey()), typeOf(f.MapValue()))
	case f.Message() != nil:
		name = shortName(f.Message())
	case f.Enum() != nil:
		name = shortName(f.Enum())
	}
	if f.IsList() {
		return "repeated " + name
	}
	return name
}

// comment returns the comments of a declaration as one line that fits into a table.
func comment(d protoreflect.Descriptor) string {
	at := d.ParentFile().SourceLocations().ByDescriptor(d)
	line := strings.Join(strings.Fields(at.LeadingComments+" "+at.TrailingComments), " ")
	return strings.NewReplacer("|", `\|`, "<", "&lt;").Replace(line)
}
