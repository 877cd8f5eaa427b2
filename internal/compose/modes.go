package compose

import (
	"fmt"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v4"
)

// YAML reads mode: 700 as a decimal number. That is 01274, with which everybody can read a secret.

func usualModes() []uint64 {
	return []uint64{
		0o400, 0o440, 0o444, 0o500, 0o550, 0o555, 0o600, 0o640, 0o644, 0o660, 0o664, 0o666, 0o700, 0o750, 0o755, 0o770, 0o775, 0o777,
		0o1770, 0o1777,
	}
}

// checkModes refuses the file modes of the deployed services that lack their leading zero.
func (s *sources) checkModes(model map[string]any) error {
	services := mappings(model, "services")
	for _, name := range sortedKeys(services) {
		definitions := s.definitions(s.merged, "services", name)
		for _, key := range []string{"secrets", "configs", "volumes"} {
			if err := checkModesIn(definitions, key, services[name][key]); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkModesIn checks the entries of one list in the definitions of a service. merged is that list in the merged files.
func checkModesIn(definitions []position, key string, merged any) error {
	var inUse []string
	for _, entry := range entries(merged) {
		inUse = append(inUse, fmt.Sprint(entry["mode"]), fmt.Sprint(mapping(entry, "tmpfs")["mode"]))
	}

	for _, definition := range definitions {
		for _, entry := range definition.child(key).children() {
			mode := entry.child("mode")
			if key == "volumes" {
				mode = entry.child("tmpfs").child("mode")
			}
			if slices.Contains(inUse, mode.node.Value) && lacksZero(mode.node, key == "volumes") {
				return mode.fault(nil, fmt.Sprintf("%s is a decimal number, but a mode is octal; write 0%[1]s", mode.node.Value))
			}
		}
	}
	return nil
}

// lacksZero reports whether a mode is a decimal number by mistake. Generated files have the decimal form of a usual mode. Compose itself
// writes every mode of a tmpfs that way, so such a mode must also look like a usual one.
func lacksZero(mode *yaml.Node, isOfTmpfs bool) bool {
	decimal, err := strconv.ParseUint(mode.Value, 10, 32)
	if err != nil || mode.ShortTag() != "!!int" || mode.Value[0] == '0' || slices.Contains(usualModes(), decimal) {
		return false
	}
	octal, _ := strconv.ParseUint(mode.Value, 8, 32) // 0 is no usual mode
	return !isOfTmpfs || slices.Contains(usualModes(), octal)
}
