package compose

import (
	"maps"
	"slices"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v4"
)

// withResets returns the files to merge. Compose merges two declarations of an object key by key, which can give a contradiction such as
// an external volume with a driver. Docker replaces the whole declaration, so it accepts these files. Before each file that would
// contradict the earlier ones, withResets inserts a file that removes the contradicted keys with !reset.
func (ls layers) withResets(files []types.ConfigFile) ([]types.ConfigFile, error) {
	if ls == nil {
		return files, nil
	}
	var all []types.ConfigFile
	declared := map[[2]string]map[string]any{} // the merged keys of each object so far
	for i, l := range ls {
		resets := ls[:i].extensionResets(l)
		for _, section := range objectSections() {
			for key, later := range mappings(l.model, section) {
				earlier := declared[[2]string{section, key}]
				if earlier == nil {
					earlier = map[string]any{}
					declared[[2]string{section, key}] = earlier
				}
				if l.tagged(section, key) {
					clear(earlier)
				}
				for _, field := range contradicted(section, earlier, later) {
					resets = append(resets, []string{section, key, field})
					delete(earlier, field)
				}
				maps.Copy(earlier, later)
			}
		}
		if len(resets) > 0 {
			content, err := resetFile(resets)
			if err != nil {
				return nil, err
			}
			all = append(all, types.ConfigFile{Filename: l.name, Content: content})
		}
		all = append(all, files[i])
	}
	return all, nil
}

// contradicted returns the keys of an object that a later declaration of it replaces.
func contradicted(section string, earlier, later map[string]any) []string {
	_, named := later["name"]
	switch isExternal := later["external"] == true; {
	case isExternal && (named || section == "volumes" && len(settings(earlier)) > 0):
		return sortedKeys(earlier)
	case isExternal: // Compose accepts this and keeps the name, so stacks may rely on it
		return settings(earlier)
	case section == "secrets" && earlier["driver"] != nil && later["file"] != nil:
		return []string{"driver", "driver_opts"}
	}
	return nil
}

// settings returns the keys of a declaration that an external object cannot have.
func settings(declaration map[string]any) []string {
	return slices.DeleteFunc(sortedKeys(declaration), func(key string) bool { return key == "name" || key == "external" || isExtension(key) })
}

// extensionResets returns the paths of the extensions that are in both these layers and a later one. They have no effect, but
// compose-go fails if they have different types.
func (ls layers) extensionResets(later layer) (paths [][]string) {
	parents := [][]string{nil}
	for key := range mappings(later.model, "services") {
		parents = append(parents, []string{"services", key})
	}
	for _, parent := range parents {
		for key := range mapping(later.model, parent...) {
			if path := append(slices.Clip(parent), key); isExtension(key) && len(ls.with(path...)) > 0 {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// resetFile returns a Compose file that removes the keys at the paths.
func resetFile(paths [][]string) ([]byte, error) {
	root := map[string]any{}
	for _, path := range paths {
		node := root
		for _, key := range path[:len(path)-1] {
			below := mapping(node, key)
			node[key], node = below, below
		}
		node[path[len(path)-1]] = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!reset", Value: "null"}
	}
	return yaml.Marshal(root)
}
