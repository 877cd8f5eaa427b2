package released

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	reflection "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/test/testcluster"
)

// schema is the message Object as a release knows it.
type schema struct {
	object protoreflect.MessageDescriptor
}

// schemaOf asks a manager for its schema, through gRPC's reflection.
func schemaOf(t *testing.T, m *testcluster.Member) *schema {
	const name = "holdfast.v1.Object"
	conn, err := grpc.NewClient(m.Endpoint(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	check(t, err)
	defer conn.Close()
	stream, err := reflection.NewServerReflectionClient(conn).ServerReflectionInfo(testcluster.Context(t, testcluster.Timeout))
	check(t, err)
	check(t, stream.Send(&reflection.ServerReflectionRequest{
		MessageRequest: &reflection.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: name},
	}))
	reply, err := stream.Recv()
	check(t, err)
	set := &descriptorpb.FileDescriptorSet{}
	for _, encoded := range reply.GetFileDescriptorResponse().GetFileDescriptorProto() {
		file := &descriptorpb.FileDescriptorProto{}
		check(t, proto.Unmarshal(encoded, file))
		set.File = append(set.File, file)
	}
	files, err := protodesc.NewFiles(set)
	check(t, err)
	object, err := files.FindDescriptorByName(name)
	check(t, err)
	return &schema{object: object.(protoreflect.MessageDescriptor)}
}

// kinds returns the kinds of object that the release has. The fields of Object have their numbers.
func (s *schema) kinds() (all []holdfast.Kind) {
	for i := range s.object.Fields().Len() {
		all = append(all, holdfast.Kind(s.object.Fields().Get(i).Number()))
	}
	return all
}

// decode returns the kind and the JSON of an object, as a program of the release reads it.
func (s *schema) decode(t *testing.T, o *holdfast.Object) (kind string, fields map[string]any) {
	encoded, err := o.Marshal()
	check(t, err)
	message := dynamicpb.NewMessage(s.object)
	check(t, proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(encoded, message))
	text, err := protojson.Marshal(message)
	check(t, err)
	var byKind map[string]map[string]any
	check(t, json.Unmarshal(text, &byKind))
	kind = slices.Collect(maps.Keys(byKind))[0]
	return kind, byKind[kind]
}

// state is what a cluster has stored at one revision.
type state struct {
	revision       uint64
	objects        values
	hasControllers bool
}

func (r *run) read() state {
	ctx := testcluster.Context(r.t, testcluster.Timeout)
	revision, err := r.manager.Revision(ctx)
	check(r.t, err)
	if revision == r.last.revision {
		return r.last
	}
	s := state{revision: revision, objects: values{}}
	var all []*holdfast.Object
	for _, kind := range r.schema.kinds() {
		found, err := client.Collect(r.manager.Client().List(client.ReadAt(ctx, revision), kind, holdfast.Selector{}))
		check(r.t, err)
		all = append(all, found...)
	}
	all = slices.DeleteFunc(all, func(o *holdfast.Object) bool { return o.GetTask() != nil })
	// Objects that get the same name below are told apart by their age.
	slices.SortStableFunc(all, func(a, b *holdfast.Object) int {
		return cmp.Compare(a.Value().GetMeta().CreatedVersion.Index, b.Value().GetMeta().CreatedVersion.Index)
	})
	s.hasControllers = slices.ContainsFunc(all, func(o *holdfast.Object) bool { return o.GetCluster().GetSpec().Controllers })

	byName := map[string]map[string]any{}
	for _, o := range all {
		kind, fields := r.schema.decode(r.t, o)
		name := r.names.replace(kind + " " + nameOf(fields))
		for byName[name] != nil {
			name += "+"
		}
		r.names.add(o.Value().GetID(), "<ID of "+name+">")
		byName[name] = comparedFields(kind, fields, s.hasControllers)
	}
	for name, fields := range byName {
		s.objects[name] = "an object"
		r.names.flatten(s.objects, name+":", fields)
	}
	return s
}

// nameOf returns the name of an object, or the hostname of a node. The name of a resource begins with its kind.
func nameOf(object map[string]any) string {
	at := func(path string) string {
		var value any = object
		for key := range strings.SplitSeq(path, ".") {
			fields, _ := value.(map[string]any)
			value = fields[key]
		}
		text, _ := value.(string)
		return text
	}
	return strings.TrimPrefix(at("kind")+"/"+cmp.Or(at("annotations.name"), at("spec.annotations.name"), at("description.hostname")), "/")
}

// comparedFields returns the fields of an object that depend only on the commands of a script.
func comparedFields(kind string, fields map[string]any, hasControllers bool) map[string]any {
	// Besides their specs, nodes and the cluster consist of keys, addresses and versions.
	if hasControllers || kind == "node" || kind == "cluster" {
		maps.DeleteFunc(fields, func(key string, _ any) bool { return key != "spec" && key != "annotations" })
	}
	if kind == "release" { // these are an encoding of the request, whose effects are compared
		delete(fields, "request")
		delete(fields, "digest")
	}
	return fields
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
