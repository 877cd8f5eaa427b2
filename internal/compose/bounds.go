package compose

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"go.yaml.in/yaml/v4"

	"holdfast/internal/kinds"
	"holdfast/internal/textfile"
)

// maxDepth is how deeply a Compose file may nest. Its keys need 9 levels, and compose-go's time grows with the square of the depth.
const maxDepth = 100

// bounds refuses files on which compose-go would spend minutes, before it gets them, and files with dates that it would
// change. It leaves all other faults to compose-go.
type bounds struct {
	depths map[*yaml.Node]int // so that an anchor is visited once
	seen   map[string]bool    // files
}

func newBounds() *bounds { return &bounds{depths: map[*yaml.Node]int{}, seen: map[string]bool{}} }

// check checks a file, and those that it includes or extends by paths without variables. These are relative to dir.
func (b *bounds) check(name, dir string, content []byte) error {
	for decoder := yaml.NewDecoder(bytes.NewReader(content)); ; {
		var document yaml.Node
		if wellFormed := decoder.Decode(&document) == nil; !wellFormed || len(document.Content) == 0 {
			return nil
		}
		root := document.Content[0]
		if b.depth(root) > maxDepth {
			return fmt.Errorf("%s: the file is nested more than %d levels deep", name, maxDepth)
		}
		if err := checkDates(name, root); err != nil {
			return err
		}
		others := pathsOf(valueOf(root, "include"))
		for _, service := range valueOf(root, "services").Content {
			if ports := valueOf(service, "ports"); countPorts(ports) > kinds.MaxPorts {
				return fmt.Errorf("%s: line %d: a service can publish at most %d ports", name, ports.Line, kinds.MaxPorts)
			}
			others = append(others, pathsOf(valueOf(valueOf(service, "extends"), "file"))...)
		}
		for _, other := range others {
			if err := b.checkOther(under(dir, other)); err != nil {
				return err
			}
		}
	}
}

func (b *bounds) checkOther(name string) error {
	if b.seen[name] {
		return nil
	}
	b.seen[name] = true
	info, err := os.Stat(name)
	if isFile := err == nil && info.Mode().IsRegular(); !isFile { // a pipe can be read only once
		return nil
	}
	content, err := textfile.Raw(name)
	if err != nil {
		return err
	}
	return b.check(name, filepath.Dir(name), content)
}

func (b *bounds) depth(n *yaml.Node) int {
	if n.Alias != nil {
		n = n.Alias
	}
	if depth, ok := b.depths[n]; ok || len(n.Content) == 0 {
		return depth
	}
	b.depths[n] = 0 // for an anchor that contains itself
	depth, merged := 0, keyed(n, "<<")
	for _, child := range n.Content {
		below := b.depth(child)
		if child != merged { // its keys become those of n
			below++
		}
		depth = max(depth, below)
	}
	b.depths[n] = depth
	return depth
}

// valueOf returns the value of a key in a mapping, or an empty node.
func valueOf(n *yaml.Node, key string) *yaml.Node {
	if n.Alias != nil {
		n = n.Alias
	}
	value := keyed(n, key)
	if value.Alias != nil {
		return value.Alias
	}
	return value
}

func keyed(n *yaml.Node, key string) *yaml.Node {
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1]
		}
	}
	return &yaml.Node{}
}

// pathsOf returns the files that a path, a list of them, or entries of include name.
func pathsOf(n *yaml.Node) (paths []string) {
	switch n.Kind {
	case yaml.ScalarNode:
		return []string{n.Value}
	case yaml.MappingNode:
		return pathsOf(keyed(n, "path"))
	default:
		for _, item := range n.Content {
			paths = append(paths, pathsOf(item)...)
		}
		return paths
	}
}

// countPorts counts the entries of a list of ports, with all ports of their ranges.
func countPorts(list *yaml.Node) (n int) {
	portRange := regexp.MustCompile(`(\d{1,5})-(\d{1,5})`)
	for _, entry := range list.Content {
		n++
		if found := portRange.FindStringSubmatch(entry.Value); found != nil {
			first, _ := strconv.Atoi(found[1]) // the pattern has checked both
			last, _ := strconv.Atoi(found[2])
			n += max(0, last-first)
		}
	}
	return n
}
