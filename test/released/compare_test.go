package released

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// finding is one result of a command that differs.
type finding struct {
	command     command
	what        string // "exit code", or a path in the output or in an object
	before, now string
}

// compare returns the differences between two runs of a script. A difference between objects is found only at the command that causes it.
func compare(before, now []result) (found []finding) {
	reported := map[string][2]string{}
	for i, b := range before {
		n := now[i]
		note := func(what, before, now string) {
			found = append(found, finding{b.command, what, cmp.Or(before, "nothing"), cmp.Or(now, "nothing")})
		}
		if b.code != n.code {
			note("exit code", strconv.Itoa(b.code), strconv.Itoa(n.code))
		}
		for _, path := range slices.Sorted(maps.Keys(b.output)) { // so added fields are fine
			if hasGainedFields := b.output[path] == "{}" && n.output.hasFieldsIn(path); b.output[path] != n.output[path] && !hasGainedFields {
				note(path, b.output[path], n.output[path])
			}
		}
		differing := map[string][2]string{}
		for _, path := range pathsOf(b.objects, n.objects) {
			object, _, isField := strings.Cut(path, ":")
			if b.objects[path] == n.objects[path] || isField && b.objects[object] != n.objects[object] { // a missing object is one finding
				continue
			}
			if differing[path] = [2]string{b.objects[path], n.objects[path]}; reported[path] != differing[path] {
				note(path, b.objects[path], n.objects[path])
			}
		}
		reported = differing
	}
	return found
}

func pathsOf(a, b values) []string {
	both := values{}
	maps.Copy(both, a)
	maps.Copy(both, b)
	return slices.Sorted(maps.Keys(both))
}

func TestCompare(t *testing.T) {
	type run []result
	web := func(image string) values { return values{"web.image": image} }
	for name, c := range map[string]struct {
		before, now run
		want        []string
	}{
		"same":                {run{{code: 6, objects: web("1")}}, run{{code: 6, objects: web("1"), stderr: "other words"}}, nil},
		"exit code":           {run{{}}, run{{code: 1}}, []string{"exit code: 0, 1"}},
		"lost output":         {run{{output: values{"a": "1"}}}, run{{}}, []string{"a: 1, nothing"}},
		"added output":        {run{{output: values{"a": "{}"}}}, run{{output: values{"a.b": "1", "c": "2"}}}, nil},
		"lost empty object":   {run{{output: values{"a": "{}"}}}, run{{output: values{"ab": "1"}}}, []string{"a: {}, nothing"}},
		"field that was zero": {run{{objects: values{}}}, run{{objects: web("1")}}, []string{"web.image: nothing, 1"}},
		"missing object":      {run{{objects: values{"web": "x", "web:.image": "1"}}}, run{{}}, []string{"web: x, nothing"}},
		"lasting difference": {
			run{{objects: web("1")}, {objects: web("1")}, {objects: web("1")}},
			run{{objects: web("2")}, {objects: web("2")}, {objects: web("3")}},
			[]string{"web.image: 1, 2", "web.image: 1, 3"},
		},
	} {
		var got []string
		for _, f := range compare(c.before, c.now) {
			got = append(got, fmt.Sprintf("%s: %s, %s", f.what, f.before, f.now))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
