package compose

import (
	"fmt"
	"regexp"
	"strconv"

	"go.yaml.in/yaml/v4"

	"holdfast/internal/model/kinds"
)

// maxDepth is how deeply a Compose file may nest. Its keys need 9 levels, and compose-go's time grows with the square of the depth.
const maxDepth = 100

// checkBounds refuses a document on which compose-go would spend minutes, before compose-go gets it.
func checkBounds(name string, root *yaml.Node) error {
	if (depths{}).of(root) > maxDepth {
		return fmt.Errorf("%s: the file is nested more than %d levels deep", name, maxDepth)
	}
	for _, service := range valueOf(root, "services").Content {
		if ports := valueOf(service, "ports"); countPorts(ports) > kinds.MaxPorts {
			return fmt.Errorf("%s: line %d: a service can publish at most %d ports", name, ports.Line, kinds.MaxPorts)
		}
	}
	return nil
}

// depths has the depth of each node that was measured, so that an anchor is visited once.
type depths map[*yaml.Node]int

func (d depths) of(n *yaml.Node) int {
	if n.Alias != nil {
		n = n.Alias
	}
	if depth, ok := d[n]; ok || len(n.Content) == 0 {
		return depth
	}
	d[n] = 0 // for an anchor that contains itself
	depth, merged := 0, keyed(n, "<<")
	for _, child := range n.Content {
		below := d.of(child)
		if child != merged { // its keys become those of n
			below++
		}
		depth = max(depth, below)
	}
	d[n] = depth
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
