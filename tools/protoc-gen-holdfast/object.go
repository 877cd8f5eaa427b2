package main

import (
	"fmt"
	"path"
	"strings"

	"github.com/gogo/protobuf/protoc-gen-gogo/descriptor"
	"github.com/gogo/protobuf/protoc-gen-gogo/generator"
)

// metaName is the type of the field meta, which every object of the store has.
const metaName = "Meta"

// storeObject is the interface of all objects. It is generated next to the message Meta.
const storeObject = `// StoreObject is an object of any kind in the store.
type StoreObject interface {
	GetID() string
	SetID(id string)
	GetMeta() Meta
	SetMeta(m Meta)
	// Annotated returns the annotations, which have the object's name and labels.
	Annotated() *Annotations
	Equal(other any) bool
	// SameSpec reports whether other is an object of the same kind with an equal spec. If the kind has no
	// spec, it compares everything except the ID, the meta and the status.
	SameSpec(other any) bool
	// TakeSpec sets the spec to that of from, an object of the same kind. The two then share memory.
	TakeSpec(from any)
	Size() int
	Marshal() ([]byte, error)
}
`

// object generates the methods of StoreObject that gogo does not, for a message with an ID and a Meta.
func (p *copier) object(msg *generator.Descriptor) {
	if msg.GetName() == metaName {
		p.printf("%s", storeObject)
	}
	meta := metaOf(p, msg)
	if meta == nil {
		return
	}
	name := generator.CamelCaseSlice(msg.TypeName())
	spec, annotations := "", ""
	outside := []string{"ID", "Meta"} // the fields that are no part of the spec, in a kind that has no field named spec
	for _, field := range msg.Field {
		switch field.GetName() {
		case "spec":
			spec = "m.Spec.Equal(&o.Spec)"
			annotations = "&m.Spec.Annotations"
		case "annotations":
			annotations = "&m.Annotations"
		case "status":
			outside = append(outside, "Status")
		}
	}
	if annotations == "" {
		p.Fail(name, "has neither a spec nor annotations")
	}
	p.printf("// SetID implements StoreObject.\nfunc (m *%s) SetID(id string) { m.ID = id }\n", name)
	p.printf("// SetMeta implements StoreObject.\nfunc (m *%s) SetMeta(meta %s) { m.Meta = meta }\n", name, p.typeName(meta))
	p.printf("// Annotated implements StoreObject.\nfunc (m *%s) Annotated() *%s { return %s }\n",
		name, p.beside(meta, "Annotations"), annotations)
	p.printf("// SameSpec implements StoreObject.\nfunc (m *%s) SameSpec(other any) bool {", name)
	take := "m.Spec = o.Spec"
	if spec == "" {
		p.printf("o, ok := other.(*%s)\nif !ok {\nreturn false\n}", name)
		of := func(object string) string { return object + "." + strings.Join(outside, ", "+object+".") }
		saved := strings.ToLower(strings.Join(outside, ", "))
		p.printf("same := *o\n%s = %s\nreturn m.Equal(&same)\n}\n", of("same"), of("m"))
		take = fmt.Sprintf("%s := %s\n*m = *o\n%s = %s", saved, of("m"), of("m"), saved)
	} else {
		p.printf("o, ok := other.(*%s)\nreturn ok && %s\n}\n", name, spec)
	}
	p.printf("// TakeSpec implements StoreObject.\nfunc (m *%s) TakeSpec(from any) {", name)
	p.printf("if o, ok := from.(*%s); ok {\n%s\n}\n}\n", name, take)
}

// holder generates Value, ValueField and SetValue for a message that can hold an object of any
// kind: all members of its oneof are objects. Without these methods, all code that handles
// every kind would need a switch.
func (p *copier) holder(msg *generator.Descriptor) {
	fields, meta := p.held(msg)
	if len(fields) == 0 {
		return
	}
	name, member := generator.CamelCaseSlice(msg.TypeName()), p.GetFieldName(msg, fields[0])
	p.printf("// Value returns the object that m holds, or nil.")
	p.printf("func (m *%s) Value() %s {", name, p.beside(meta, "StoreObject"))
	p.printf("if m == nil {\nreturn nil\n}\nswitch v := m.%s.(type) {", member)
	for _, field := range fields {
		value := "v." + p.GetOneOfFieldName(msg, field)
		p.printf("case *%s:\nif %s != nil {\nreturn %s\n}", p.OneOfTypeName(msg, field), value, value)
	}
	p.printf("}\nreturn nil\n}\n")

	p.printf("// ValueField returns the number of the field that holds the object, or 0.")
	p.printf("func (m *%s) ValueField() int32 {\nif m == nil {\nreturn 0\n}\nswitch m.%s.(type) {", name, member)
	for _, field := range fields {
		p.printf("case *%s:\nreturn %d", p.OneOfTypeName(msg, field), field.GetNumber())
	}
	p.printf("}\nreturn 0\n}\n")

	p.printf("// SetValue sets the object that m holds. It returns false if m cannot hold an object of this type.")
	p.printf("func (m *%s) SetValue(v any) bool {\nswitch v := v.(type) {", name)
	for _, field := range fields {
		p.printf("case *%s:\nm.%s = &%s{%s: v}", p.typeName(p.ObjectNamed(field.GetTypeName())), member,
			p.OneOfTypeName(msg, field), p.GetOneOfFieldName(msg, field))
	}
	p.printf("default:\nreturn false\n}\nreturn true\n}\n")
}

// held returns the fields of a message that can hold an object of any kind, and the type of the objects' Meta.
func (p *copier) held(msg *generator.Descriptor) (fields []*descriptor.FieldDescriptorProto, meta generator.Object) {
	for _, field := range msg.Field {
		if field.OneofIndex == nil {
			continue
		}
		if !field.IsMessage() {
			return nil, nil
		}
		object, ok := p.ObjectNamed(field.GetTypeName()).(*generator.Descriptor)
		if !ok {
			return nil, nil
		}
		meta = metaOf(p, object)
		if meta == nil {
			return nil, nil
		}
		fields = append(fields, field)
	}
	return fields, meta
}

// metaOf returns the type of a message's Meta, or nil if the message is not an object of the store.
func metaOf(p *copier, msg *generator.Descriptor) generator.Object {
	var meta generator.Object
	hasID := false
	for _, f := range msg.Field {
		hasID = hasID || f.GetName() == "id"
		if f.GetName() == "meta" && f.IsMessage() {
			meta = p.ObjectNamed(f.GetTypeName())
		}
	}
	if !hasID {
		return nil
	}
	return meta
}

// beside returns the name of a type that is in the same package as other.
func (p *copier) beside(other generator.Object, name string) string {
	return strings.TrimSuffix(p.typeName(other), metaName) + name
}

const (
	registryPackage = "holdfast/internal/model/kinds"
	registryMessage = "Object"
)

// registry generates the list of all kinds from the message holdfast.v1.Object. The description of a
// kind is a function with the name of its field. If it is missing, the generated code does not compile.
func (p *copier) registry(file *generator.FileDescriptor) {
	for _, msg := range file.Messages() {
		fields, _ := p.held(msg)
		if msg.GetName() != registryMessage || msg.File().GetPackage() != "holdfast.v1" || len(fields) == 0 {
			continue
		}
		var b strings.Builder
		fmt.Fprintf(&b, "// Code generated by protoc-gen-holdfast. DO NOT EDIT.\n// source: %s\n\npackage %s\n\n",
			file.GetName(), path.Base(registryPackage))
		b.WriteString("import \"holdfast/api/holdfast\"\n\n")
		b.WriteString("// All returns all kinds, in the order of their numbers.\nfunc All() []*Kind {\nreturn []*Kind{\n")
		for _, field := range fields {
			fmt.Fprintf(&b, "%s(),\n", generator.CamelCase(field.GetName()))
		}
		b.WriteString("}\n}\n")
		for _, field := range fields {
			name, noun := generator.CamelCase(field.GetName()), strings.ReplaceAll(field.GetName(), "_", "-")
			fmt.Fprintf(&b, "\n// %s returns the kind %q.\nfunc %s() *Kind { return describe(holdfast.Kind_KIND_%s, %q, %s()) }\n",
				name, noun, name, strings.ToUpper(field.GetName()), noun, strings.ToLower(name[:1])+name[1:])
		}
		p.write(path.Join(registryPackage, "all.pb.go"), b.String())
	}
}
