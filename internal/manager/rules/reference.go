package rules

import (
	"fmt"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/errcode"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// dataReference is a container's reference to a secret or config.
type dataReference struct {
	id, name  string
	file      *api.FileTarget
	elsewhere bool // the runtime reads it, so no file is needed
}

func secretReferences(c *api.ContainerSpec) []dataReference {
	refs := make([]dataReference, len(c.Secrets))
	for i, r := range c.Secrets {
		refs[i] = dataReference{id: r.GetSecretID(), name: r.GetSecretName(), file: r.GetFile()}
	}
	return refs
}

func configReferences(c *api.ContainerSpec) []dataReference {
	refs := make([]dataReference, len(c.Configs))
	for i, r := range c.Configs {
		refs[i] = dataReference{
			id: r.GetConfigID(), name: r.GetConfigName(), file: r.GetFile(), elsewhere: r.GetRuntime() != nil,
		}
	}
	return refs
}

// checkReferences checks that the secrets or configs exist, that they have or had the given names, and that no two of
// them use the same file.
func checkReferences[T kinds.Typed[T]](tx store.ReadTx, path string, t *store.Table[T], refs []dataReference) error {
	var zero T
	noun := t.Noun()
	files := map[string]string{}
	for i, r := range refs {
		at := fmt.Sprintf("%s[%d].", path, i)
		switch {
		case r.id == "":
			return errcode.Empty.At(at + noun + "_id")
		case r.name == "":
			return errcode.Empty.At(at + noun + "_name")
		case r.file == nil && !r.elsewhere:
			return errcode.Empty.At(at+"file").WithHint("set the file for the %s", noun)
		case r.file != nil && r.file.Name == "":
			return errcode.Empty.At(at + "file.name")
		}
		o := t.Get(tx, r.id)
		if o == zero {
			return errcode.DataNotFound.At(at+noun+"_id", noun, r.id, r.name).
				WithHint("create the %s first", noun)
		}
		if t.Name(o) != r.name && !slices.Contains(FormerNames(o.Annotated()), r.name) {
			return errcode.WrongDataName.At(at+noun+"_name", noun, r.id, t.Name(o), r.name)
		}
		if r.file == nil {
			continue
		}
		if other, taken := files[r.file.Name]; taken {
			return errcode.FileConflict.At(at+"file.name", noun, other, r.name, r.file.Name)
		}
		files[r.file.Name] = r.name
	}
	return nil
}

// checkResourceReferences checks that the objects that a task depends on exist.
func checkResourceReferences(tx store.ReadTx, path string, refs []*api.ResourceReference) error {
	for i, r := range refs {
		at := fmt.Sprintf("%s[%d]", path, i)
		if r.GetResourceID() == "" {
			return errcode.Empty.At(at + ".resource_id")
		}
		kind, ok := map[api.ResourceType]holdfast.Kind{
			api.ResourceType_TASK: holdfast.Kind_KIND_TASK, api.ResourceType_SECRET: holdfast.Kind_KIND_SECRET,
			api.ResourceType_CONFIG: holdfast.Kind_KIND_CONFIG, api.ResourceType_VOLUME: holdfast.Kind_KIND_VOLUME,
		}[r.ResourceType]
		if !ok {
			return errkind.Field(at+".resource_type", "has the unknown value %d", r.ResourceType)
		}
		if store.TableOf(kind).Get(tx, r.ResourceID) == nil {
			return errkind.Field(at+".resource_id", "%s %s not found", r.ResourceType, r.ResourceID)
		}
	}
	return nil
}
