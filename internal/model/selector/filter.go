package selector

import (
	"slices"
	"strings"
)

// This file has the meaning of Docker's filters, for ctl's --filter and for Docker's API.

// Filters are the values of each key. An object must match one value of every key.
type Filters map[string][]string

// Matches reports whether a key has no values, or one that passes a test.
func (a Filters) Matches(key string, test func(value string) bool) bool {
	return len(a[key]) == 0 || slices.ContainsFunc(a[key], test)
}

// Allows reports whether a key has no values, or this one.
func (a Filters) Allows(key, value string) bool {
	return len(a[key]) == 0 || slices.Contains(a[key], value)
}

// HasLabels reports whether labels match all values of "label".
func (a Filters) HasLabels(labels map[string]string) bool {
	return !slices.ContainsFunc(a["label"], func(pair string) bool { return !HasLabel(labels, pair) })
}

// Labels returns the values of a key as the labels of a selector. Of two values for one label, the last counts.
func (a Filters) Labels(key string) map[string]string {
	labels := map[string]string{}
	for _, pair := range a[key] {
		name, value, _ := strings.Cut(pair, "=")
		labels[name] = value
	}
	return labels
}

// HasLabel reports whether labels have KEY, or KEY=VALUE.
func HasLabel(labels map[string]string, pair string) bool {
	name, want, exact := strings.Cut(pair, "=")
	value, ok := labels[name]
	return ok && (!exact || value == want)
}
