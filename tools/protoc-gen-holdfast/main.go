// Command protoc-gen-holdfast is a protoc plugin that generates the code which gogo's plugins do not:
//
//   - for each message, the methods Copy and CopyInto, which use no reflection;
//   - for each object of the store, the interface StoreObject;
//   - for each message that holds an object of any kind, methods to get and set it;
//   - in internal/model/kinds, the list of all kinds.
//
// It takes the same M options as gogo's plugins. It must get the same files as protoc-gen-gogofaster,
// because it uses the field names and types of the code that plugin generates.
package main

import (
	"sort"

	"github.com/gogo/protobuf/proto"
	"github.com/gogo/protobuf/protoc-gen-gogo/generator"
	plugin "github.com/gogo/protobuf/protoc-gen-gogo/plugin"
	"github.com/gogo/protobuf/vanity"
	"github.com/gogo/protobuf/vanity/command"
)

func main() {
	req := command.Read()
	likeGogofaster(req)

	p := newCopier(req.GetFileToGenerate())
	g := generator.New()
	g.Request = req
	g.CommandLineParameters(req.GetParameter())
	g.WrapTypes()
	g.SetPackageNames()
	g.BuildTypeNameMap()
	// The output of the generator itself has gogo's header and unused imports, so the copier
	// collects complete files of its own.
	g.GeneratePlugin(p)

	command.Write(&plugin.CodeGeneratorResponse{File: p.response()})
}

// likeGogofaster sets the options with which protoc-gen-gogofaster generates structs.
func likeGogofaster(req *plugin.CodeGeneratorRequest) {
	files := vanity.FilterFiles(req.GetProtoFile(), vanity.NotGoogleProtobufDescriptorProto)
	vanity.ForEachFieldInFilesExcludingExtensions(vanity.OnlyProto2(files),
		vanity.TurnOffNullableForNativeTypesWithoutDefaultsOnly)
	vanity.ForEachFile(files, vanity.TurnOffGoUnrecognizedAll)
	vanity.ForEachFile(files, vanity.TurnOffGoUnkeyedAll)
	vanity.ForEachFile(files, vanity.TurnOffGoSizecacheAll)
}

// response returns the generated files, sorted by name.
func (p *copier) response() []*plugin.CodeGeneratorResponse_File {
	names := make([]string, 0, len(p.out))
	for name := range p.out {
		names = append(names, name)
	}
	sort.Strings(names)
	files := make([]*plugin.CodeGeneratorResponse_File, 0, len(names))
	for _, name := range names {
		files = append(files, &plugin.CodeGeneratorResponse_File{
			Name:    proto.String(name),
			Content: proto.String(p.out[name]),
		})
	}
	return files
}
