package compose

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"
)

// checkDates refuses an unquoted date in a key that stacks support. compose-go does not keep the text of a date: it either panics,
// or turns 2024-01-01 into "2024-01-01 00:00:00 +0000 UTC".
func checkDates(name string, root *yaml.Node) error {
	if path, date := (dateSearch{}).below(root, "", supportedKeys()); date != nil {
		return fmt.Errorf("%s: line %d: %s: %s", name, date.Line, strings.TrimPrefix(path, "."), wrongType+unquotedDate)
	}
	return nil
}

// dateSearch holds the nodes that were searched, so that aliases do not multiply the work.
type dateSearch map[searched]bool

type searched struct {
	node    *yaml.Node
	allKeys bool
}

// below returns the first date in the keys k of the node at path, and the path of that date.
func (s dateSearch) below(n *yaml.Node, path string, k keys) (string, *yaml.Node) {
	if n.Alias != nil {
		n = n.Alias
	}
	if s[searched{n, k == nil}] {
		return "", nil
	}
	s[searched{n, k == nil}] = true
	if n.ShortTag() == "!!timestamp" {
		return path, n
	}
	for i, child := range n.Content {
		at, below, supported := path, k, true
		switch {
		case n.Kind != yaml.MappingNode:
			at = fmt.Sprintf("%s[%d]", path, i)
		case i%2 == 0: // a key
			continue
		case n.Content[i-1].Value != "<<":
			key := n.Content[i-1].Value
			at += "." + key
			if below, supported = k[anyKey]; !supported {
				below, supported = k[key]
			}
		}
		if !supported && k != nil {
			continue
		}
		if at, date := s.below(child, at, below); date != nil {
			return at, date
		}
	}
	return "", nil
}
