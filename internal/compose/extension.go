package compose

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/go-units"
)

// extension is a value below an x- key, which compose-go has not validated. Its methods record an error if the value has the wrong type,
// and treat a missing value as empty.
type extension struct {
	errors *firstError
	path   string
	value  any
}

func (e extension) fail(format string, args ...any) {
	e.errors.fail("%s: %s", e.path, fmt.Sprintf(format, args...))
}

func (e extension) mapping() map[string]any {
	m, ok := e.value.(map[string]any)
	if !ok && e.value != nil {
		e.fail("must be a mapping")
	}
	return m
}

func (e extension) at(key string) extension {
	return extension{e.errors, e.path + "." + key, e.mapping()[key]}
}

// allow rejects all other keys. A warning would not be enough, because a volume cannot be changed after it is created.
func (e extension) allow(known ...string) extension {
	for _, key := range sortedKeys(e.mapping()) {
		switch {
		case slices.Contains(known, key), strings.HasPrefix(key, "x-"):
		case len(known) == 0:
			e.fail("must be empty")
		default:
			e.at(key).fail("unknown key: use %s", strings.Join(known, ", "))
		}
	}
	return e
}

func (e extension) list() (all []extension) {
	list, ok := e.value.([]any)
	if !ok && e.value != nil {
		e.fail("must be a list")
	}
	for i, value := range list {
		all = append(all, extension{e.errors, fmt.Sprintf("%s[%d]", e.path, i), value})
	}
	return all
}

func (e extension) text() string {
	switch value := e.value.(type) {
	case nil:
		return ""
	case map[string]any, []any:
		e.fail("must be a string")
		return ""
	case float64:
		return strconv.FormatFloat(value, 'f', -1, 64)
	}
	return fmt.Sprint(e.value)
}

// boolean also accepts text, which is what a variable gives, and the words that compose-go accepts for other keys.
func (e extension) boolean() bool {
	switch strings.ToLower(e.text()) {
	case "true", "yes", "y", "on", "1":
		return true
	case "false", "no", "n", "off", "0", "":
		return false
	}
	e.fail("must be true or false")
	return false
}

func (e extension) bytes() int64 {
	if e.value == nil {
		return 0
	}
	n, err := units.RAMInBytes(e.text())
	if err != nil || n < 0 {
		e.fail("%q is not a size such as 512m or 10g", e.text())
	}
	return n
}

// chosen returns the value for the word in an extension.
func chosen[V any](e extension, values map[string]V) V {
	return choose(e.errors, e.path, e.text(), values)
}
