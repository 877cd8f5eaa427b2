package fielddiff

import (
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// identities says what identifies the elements of a list. A list that is not here is compared by position, because its
// order matters or because an element is replaced rather than removed. The names are those in the .proto files,
// without the package.
type identities struct {
	// messages has the fields that identify a message, by its type. Their values are joined with "/". After "|" comes
	// what identifies a message that does not have the fields before it. Secret fields must not be here, because paths
	// are always shown.
	messages map[string]string
	// texts has functions that split a text into its name and its value, by the name of the list. ok is false if the
	// text has no value.
	texts map[string]func(text string) (name, value string, ok bool)
}

func newIdentities() identities {
	return identities{
		messages: map[string]string{
			// A file stays the same when a new secret takes the place of an old one, which has another name.
			"ConfigReference":                      "file.name|config_name",
			"SecretReference":                      "file.name|secret_name",
			"AcceptancePolicy.RoleAdmissionPolicy": "role",
			"ContainerSpec.Ulimit":                 "name",
			"Dependency":                           "service",
			"Endpoint.VirtualIP":                   "network_id",
			"GenericResource":                      "discrete_resource_spec.kind|named_resource_spec.kind/named_resource_spec.value",
			"IndexEntry":                           "key",
			"Mount":                                "target",
			"NetworkAttachment":                    "network.spec.annotations.name",
			"NetworkAttachmentConfig":              "target",
			"NodeCSIInfo":                          "plugin_name",
			"Platform":                             "os/architecture",
			"PluginDescription":                    "type/name",
			"PortConfig":                           "target_port/protocol",
			"ResourceReference":                    "resource_id",
			"VolumeAttachment":                     "target",
			"VolumePublishStatus":                  "node_id",
			"VolumeSecret":                         "key",
		},
		texts: map[string]func(string) (string, string, bool){
			"ContainerSpec.env":               func(s string) (string, string, bool) { return strings.Cut(s, "=") },
			"ContainerSpec.DNSConfig.options": func(s string) (string, string, bool) { return strings.Cut(s, ":") },
			"ContainerSpec.hosts": func(s string) (string, string, bool) {
				address, name, ok := strings.Cut(s, " ")
				return name, address, ok
			},
			"ContainerSpec.capability_add":    itself,
			"ContainerSpec.capability_drop":   itself,
			"ContainerSpec.groups":            itself,
			"NetworkAttachment.aliases":       itself,
			"NetworkAttachmentConfig.aliases": itself,
			"Placement.constraints":           itself,
		},
	}
}

// itself is for the lists that are sets: a text is its own name.
func itself(text string) (name, value string, ok bool) { return text, text, true }

// element is an element of a list with its name.
type element struct {
	name  string
	whole protoreflect.Value
	value string // as JSON, for a text
}

// of returns the elements of a list with their names. ok is false if the names do not identify them.
func (ids identities) of(fd protoreflect.FieldDescriptor, list []protoreflect.Value) (all []element, ok bool) {
	all = make([]element, len(list))
	seen := make(map[string]bool, len(list))
	for i, v := range list {
		e := ids.element(fd, v)
		if e.name == "" || seen[e.name] {
			return nil, false
		}
		all[i], seen[e.name] = e, true
	}
	return all, true
}

// element returns an element of a list with its name, or without one if nothing identifies it.
func (ids identities) element(fd protoreflect.FieldDescriptor, v protoreflect.Value) element {
	e := element{whole: v}
	if fd.Message() != nil {
		e.name = nameOf(v.Message(), ids.messages[local(fd.Message())])
		return e
	}
	split := ids.texts[local(fd)]
	if split == nil {
		return e
	}
	name, value, ok := split(v.String())
	e.name, e.value = name, "null"
	if ok {
		e.value = encodeText(value)
	}
	return e
}

// local returns a name without the package.
func local(d protoreflect.Descriptor) string {
	return strings.TrimPrefix(string(d.FullName()), string(d.ParentFile().Package())+".")
}

// nameOf returns the values of the fields that identify a message, or "" if it has none of them.
func nameOf(m protoreflect.Message, fields string) string {
	for choice := range strings.SplitSeq(fields, "|") {
		var parts []string
		for path := range strings.SplitSeq(choice, "/") {
			if text := textAt(m, path); text != "" {
				parts = append(parts, text)
			}
		}
		if len(parts) > 0 {
			return strings.Join(parts, "/")
		}
	}
	return ""
}

// textAt returns the value of a field as text, with enums in lower case. It returns "" if a message on the way to the
// field is missing.
func textAt(m protoreflect.Message, path string) string {
	name, rest, more := strings.Cut(path, ".")
	fd := m.Descriptor().Fields().ByName(protoreflect.Name(name))
	switch {
	case fd == nil:
		return ""
	case more && m.Has(fd):
		return textAt(m.Get(fd).Message(), rest)
	case more:
		return ""
	case fd.Enum() != nil:
		return strings.ToLower(strings.Trim(encodeValue(fd, m.Get(fd)), `"`))
	}
	return m.Get(fd).String()
}
