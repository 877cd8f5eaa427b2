package compose

import (
	"maps"
	"os"

	"github.com/compose-spec/compose-go/v2/types"
)

// environment compares the variables of a service. Docker reads the env_file of each file before it merges them, and does not let an
// empty value replace another one. The warnings name variables, but never their values.
func (d difference) environment(merged types.MappingWithEquals, shell types.Mapping) {
	if d.layers.tagged(d.below("env_file").path...) {
		return
	}
	docker, files := map[string]string{}, map[string]int{}
	for _, l := range d.layers {
		for name, value := range variablesOf(mapping(l.model, d.path...), shell) {
			files[name]++
			if value != "" {
				docker[name] = value
			}
		}
	}
	for name, value := range merged {
		switch {
		case files[name] < 2 || docker[name] == "" || value != nil && *value == docker[name]:
		case value == nil || *value == "":
			d.below("environment", name).warnOfEmpty()
		default:
			d.below("environment", name).warn("environment takes precedence over the env_file of a later file", "use the value in the env_file")
		}
	}
}

// variablesOf returns the variables that one file gives a service. It skips what it cannot read, which Load has reported already.
func variablesOf(service map[string]any, shell types.Mapping) map[string]string {
	all := map[string]string{}
	for _, file := range entries(service["env_file"]) {
		name := scalar(file["path"])
		if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() { // a pipe can be read only once
			continue
		}
		if found, err := readLines(name, file["format"] == "raw", shell.Resolve); err == nil {
			maps.Copy(all, valuesOf(found))
		}
	}
	var own types.MappingWithEquals
	if own.DecodeMapstructure(service["environment"]) != nil {
		return all
	}
	for name, value := range own {
		all[name] = shell[name] // docker also passes a variable whose value is empty
		if value != nil && *value != "" {
			all[name] = *value
		}
	}
	return all
}
