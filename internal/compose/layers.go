package compose

import (
	"context"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// layer is one of several Compose files, as it is before merging.
type layer struct {
	name  string
	model map[string]any // in the form that merge returns, without what include and extends add
	root  *yaml.Node     // for the tags, which are not in model
}

// layers are the files in the order in which they are merged.
type layers []layer

// loadLayers loads each file alone. It returns nil for a single file. A file that cannot be loaded gives an empty layer; the error is
// reported when the files are merged.
func loadLayers(ctx context.Context, d types.ConfigDetails, project *projectName, written *sources) layers {
	if len(d.ConfigFiles) < 2 {
		return nil
	}
	all := make(layers, len(d.ConfigFiles))
	for i, f := range d.ConfigFiles {
		alone := d
		alone.ConfigFiles = []types.ConfigFile{f}
		all[i] = layer{name: f.Filename, root: &yaml.Node{}}
		var model map[string]any
		err := guard(alone.ConfigFiles, func() (err error) {
			model, err = loader.LoadModelWithContext(ctx, alone, loaderOptions(d, project, &report{}), func(o *loader.Options) {
				o.SkipValidation, o.SkipInclude, o.SkipExtends = true, true, true // an override file is incomplete
			})
			return err
		})
		var document yaml.Node
		if err == nil && yaml.Unmarshal(f.Content, &document) == nil && len(document.Content) > 0 {
			all[i].model, all[i].root = model, document.Content[0]
			written.restoreValues(model, written.documentsOf(f.Filename))
		}
	}
	return all
}

// at returns the value at a path, and whether the file has that key.
func (l layer) at(path ...string) (any, bool) {
	value, ok := mapping(l.model, path[:len(path)-1]...)[path[len(path)-1]]
	return value, ok
}

// tagged reports whether the file has !reset or !override at a path, above it or below it. The author of such a file has chosen how
// it is merged.
func (l layer) tagged(path ...string) bool {
	node := l.root
	for _, key := range path {
		node = valueOf(node, key)
		if isMergeTag(node) {
			return true
		}
	}
	return containsMergeTag(node)
}

func isMergeTag(n *yaml.Node) bool { return n.Tag == "!reset" || n.Tag == "!override" }

func containsMergeTag(n *yaml.Node) bool {
	return isMergeTag(n) || slices.ContainsFunc(n.Content, containsMergeTag)
}

// with returns the layers that have a key.
func (ls layers) with(path ...string) layers {
	return slices.DeleteFunc(slices.Clone(ls), func(l layer) bool {
		_, ok := l.at(path...)
		return !ok
	})
}

// values returns the values of a key in the layers that have it.
func (ls layers) values(path ...string) (all []any) {
	for _, l := range ls {
		if value, ok := l.at(path...); ok {
			all = append(all, value)
		}
	}
	return all
}

// tagged reports whether any layer is tagged at a path.
func (ls layers) tagged(path ...string) bool {
	return slices.ContainsFunc(ls, func(l layer) bool { return l.tagged(path...) })
}

// objectSections returns the top-level keys that declare objects other than services.
func objectSections() []string { return []string{"networks", "volumes", "secrets", "configs"} }

func isExtension(key string) bool { return strings.HasPrefix(key, "x-") }

// entries returns the mappings in a list.
func entries(list any) (all []map[string]any) {
	items, _ := list.([]any)
	for _, item := range items {
		if entry, ok := item.(map[string]any); ok {
			all = append(all, entry)
		}
	}
	return all
}
