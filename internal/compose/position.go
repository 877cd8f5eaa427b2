package compose

import (
	"fmt"
	"iter"
	"strings"

	"go.yaml.in/yaml/v4"
)

// position is a value in a Compose file, as the user wrote it.
type position struct {
	file string
	line int        // the line of the value's key
	path string     // such as services.web.ports[0], or empty for a whole document
	node *yaml.Node // never an alias
}

func (p position) String() string { return fmt.Sprintf("%s: line %d: %s", p.file, p.line, p.path) }

// fault returns an error about the value.
func (p position) fault(cause error, why string) error {
	return &reworded{msg: p.String() + ": " + why, err: cause}
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Alias != nil {
		return n.Alias
	}
	return n
}

// children yields the values in a mapping or a list, with their keys. The keys that << adds to a mapping come last, so the first
// value for a key is the one that counts. In a list, the key of an entry KEY or KEY=VALUE is KEY.
func (p position) children() iter.Seq2[string, position] {
	return func(yield func(string, position) bool) {
		if p.node.Kind == yaml.SequenceNode {
			for i, item := range p.node.Content {
				key, _, _ := strings.Cut(resolved(item).Value, "=")
				if !yield(key, position{p.file, item.Line, fmt.Sprintf("%s[%d]", p.path, i), resolved(item)}) {
					return
				}
			}
			return
		}
		for key, value := range pairs(p.node) {
			if !yield(key.Value, p.below(key, value)) {
				return
			}
		}
	}
}

func (p position) below(key, value *yaml.Node) position {
	return position{p.file, key.Line, strings.TrimPrefix(p.path+"."+key.Value, "."), value}
}

// child returns the value of a key in a mapping. If there is no such key, the node of the result is empty.
func (p position) child(name string) position {
	for key, value := range pairs(p.node) {
		if key.Value == name {
			return p.below(key, value)
		}
	}
	return position{node: &yaml.Node{}}
}

func (p position) exists() bool { return p.node.Kind != 0 }

// items returns the entries of a list, or else the value itself.
func (p position) items() (all []position) {
	if p.exists() && p.node.Kind != yaml.SequenceNode {
		return []position{p}
	}
	for _, item := range p.children() {
		all = append(all, item)
	}
	return all
}

// pairs yields the keys and values of a mapping, followed by those that it merges with <<.
func pairs(mapping *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		seen := map[*yaml.Node]bool{} // An anchor may contain itself.
		var visit func(n *yaml.Node) bool
		visit = func(n *yaml.Node) bool {
			if n.Kind != yaml.MappingNode || seen[n] {
				return true
			}
			seen[n] = true
			for i := 0; i+1 < len(n.Content); i += 2 {
				if key := n.Content[i]; key.Value != "<<" && !yield(resolved(key), resolved(n.Content[i+1])) {
					return false
				}
			}
			for _, merged := range mergedInto(n) {
				if !visit(resolved(merged)) {
					return false
				}
			}
			return true
		}
		visit(mapping)
	}
}

// mergedInto returns the values that a mapping merges with <<.
func mergedInto(n *yaml.Node) []*yaml.Node {
	switch merged := valueOf(n, "<<"); merged.Kind {
	case 0:
		return nil
	case yaml.SequenceNode:
		return merged.Content
	default:
		return []*yaml.Node{merged}
	}
}

// search finds the first value that matches.
type search struct {
	matches func(position) bool
	seen    map[searched]bool // so that aliases do not multiply the work
}

type searched struct {
	node    *yaml.Node
	allKeys bool
}

// in searches p and the keys k below it. If k is nil, it searches all keys.
func (s search) in(p position, k keys) (position, bool) {
	if s.matches(p) {
		return p, true
	}
	if s.seen[searched{p.node, k == nil}] {
		return position{}, false
	}
	s.seen[searched{p.node, k == nil}] = true
	for key, child := range p.children() {
		below, wanted := k, true
		if p.node.Kind == yaml.MappingNode && k != nil {
			below, wanted = k.below(key)
		}
		if !wanted {
			continue
		}
		if found, ok := s.in(child, below); ok {
			return found, true
		}
	}
	return position{}, false
}
