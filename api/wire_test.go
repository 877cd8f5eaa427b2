package api_test

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/gogo/protobuf/protoc-gen-gogo/descriptor"
)

const wirePackage = "docker.swarmkit.v1"

// firstOwn is the first number of Holdfast's own fields and enum values.
const firstOwn = 1000

// leftOut returns the parts of SwarmKit v2's API that Holdfast does not support. The name of a
// message, enum or service includes everything in it. A name with a dot is a single member.
func leftOut() []string {
	groups := []string{
		// Only agents receive these messages about volumes.
		`
		VolumeCapability`,
		// Not used by any other message.
		`
		Image`,
	}
	return strings.Fields(strings.Join(groups, " "))
}

// ours reports whether a fact is about a message of our own, of which the table has nothing: a kind of object, or
// what a field with a number of our own refers to.
func ours(name string, table map[string]string) bool {
	_, message, _ := strings.Cut(name, " ")
	message, _, _ = strings.Cut(message, ".")
	for fact := range table {
		if _, of, _ := strings.Cut(fact, " "); of == message || strings.HasPrefix(of, message+".") {
			return false
		}
	}
	return true
}

// TestWire compares our descriptors with a table of SwarmKit's. Everything that is in both must
// be equal, and everything that is in only one of them must be listed here.
func TestWire(t *testing.T) {
	table := wireTable(t, "testdata/swarmkit-v2.tsv")
	own := map[string]string{}
	for _, file := range fileDescriptors(t) {
		if file.GetPackage() == wirePackage {
			addFile(own, file)
		}
	}
	if len(own) < 500 {
		t.Fatalf("only %d facts about our own descriptors", len(own))
	}

	for _, name := range slices.Sorted(maps.Keys(own)) {
		switch want, ok := table[name]; {
		case !ok && ours(name, table):
		case !ok:
			t.Errorf("%s is not in SwarmKit's API, and does not have a number of Holdfast's own", name)
		case own[name] != want:
			t.Errorf("%s is %q, SwarmKit's is %q", name, own[name], want)
		}
	}

	needed := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(table)) {
		if _, ok := own[name]; ok {
			continue
		}
		entry := leftOutBy(name)
		if entry == "" {
			t.Errorf("%s is missing and not listed as left out", name)
		}
		needed[entry] = true
	}
	for _, entry := range leftOut() {
		if !needed[entry] {
			t.Errorf("%s is listed as left out, but is not missing", entry)
		}
	}
	// If an entry is left out, all of it must be missing. Otherwise the entry could hide that a part was lost.
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if entry := leftOutBy(name); entry != "" {
			t.Errorf("%s exists, but %s is listed as left out", name, entry)
		}
	}
}

// leftOutBy returns the entry of leftOut that covers a fact, or "".
func leftOutBy(fact string) string {
	_, name, _ := strings.Cut(fact, " ")
	for _, entry := range leftOut() {
		if name == entry || strings.HasPrefix(name, entry+".") {
			return entry
		}
	}
	return ""
}

// wireTable parses the table. It maps "kind name" to the properties that must be equal.
func wireTable(t *testing.T, path string) map[string]string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for line := range strings.Lines(string(data)) {
		line = strings.TrimRight(line, "\n")
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		col := strings.Split(line, "\t")
		if len(col) != 7 {
			t.Fatalf("%d columns: %q", len(col), line)
		}
		kind, parent, name, number, typ, note := col[0], col[2], col[3], col[4], col[5], col[6]
		if typ == "raftpb.Message" {
			typ = "bytes" // the same on the wire; its type is no gogo message
		}
		switch kind {
		case "message":
			out["message "+parent] = ""
		case "field", "enum":
			out[kind+" "+parent+"."+name] = fact(number, typ, note)
		case "rpc":
			out[kind+" "+parent+"."+name] = fact("", typ, note)
		default:
			t.Fatalf("unknown kind: %q", line)
		}
	}
	return out
}

func fact(number, typ, note string) string {
	return strings.TrimSpace(number + " " + typ + " " + note)
}

// addFile adds the facts about one of our files to out, in the form of the table. Fields with
// numbers of Holdfast's own are ignored.
func addFile(out map[string]string, file *descriptor.FileDescriptorProto) {
	for _, m := range file.GetMessageType() {
		addMessage(out, "", m)
	}
	for _, e := range file.GetEnumType() {
		addEnum(out, "", e)
	}
	for _, s := range file.GetService() {
		for _, m := range s.GetMethod() {
			note := ""
			switch {
			case m.GetClientStreaming() && m.GetServerStreaming():
				note = "bidi-streaming"
			case m.GetClientStreaming():
				note = "client-streaming"
			case m.GetServerStreaming():
				note = "server-streaming"
			}
			typ := local(m.GetInputType()) + " -> " + local(m.GetOutputType())
			out["rpc "+s.GetName()+"."+m.GetName()] = fact("", typ, note)
		}
	}
}

func addEnum(out map[string]string, prefix string, e *descriptor.EnumDescriptorProto) {
	for _, v := range e.GetValue() {
		if v.GetNumber() < firstOwn {
			out["enum "+prefix+e.GetName()+"."+v.GetName()] = fmt.Sprint(v.GetNumber())
		}
	}
}

func addMessage(out map[string]string, prefix string, m *descriptor.DescriptorProto) {
	name := prefix + m.GetName()
	entries := map[string]*descriptor.DescriptorProto{}
	for _, nested := range m.GetNestedType() {
		if nested.GetOptions().GetMapEntry() {
			entries[nested.GetName()] = nested
		} else {
			addMessage(out, name+".", nested)
		}
	}
	for _, e := range m.GetEnumType() {
		addEnum(out, name+".", e)
	}
	fields := 0
	for _, f := range m.GetField() {
		if f.GetNumber() >= firstOwn {
			continue
		}
		fields++
		note := ""
		if f.OneofIndex != nil {
			note = "oneof " + m.GetOneofDecl()[f.GetOneofIndex()].GetName()
		}
		typ := typeName(f)
		if f.GetLabel() == descriptor.FieldDescriptorProto_LABEL_REPEATED {
			last := f.GetTypeName()[strings.LastIndexByte(f.GetTypeName(), '.')+1:]
			if entry := entries[last]; entry != nil && f.IsMessage() {
				typ = "map<" + typeName(entry.Field[0]) + "," + typeName(entry.Field[1]) + ">"
			} else {
				typ = "repeated " + typ
			}
		}
		out["field "+name+"."+f.GetName()] = fact(fmt.Sprint(f.GetNumber()), typ, note)
	}
	if fields == 0 {
		out["message "+name] = ""
	}
}

// typeName returns the type of a field in the notation of the table, without its label.
func typeName(f *descriptor.FieldDescriptorProto) string {
	if f.GetTypeName() != "" {
		return local(f.GetTypeName())
	}
	return strings.ToLower(strings.TrimPrefix(f.GetType().String(), "TYPE_"))
}

// local returns a type name without the package, if it is the package of the table.
func local(name string) string {
	name = strings.TrimPrefix(name, ".")
	return strings.TrimPrefix(name, wirePackage+".")
}
