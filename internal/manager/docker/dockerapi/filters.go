package dockerapi

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"holdfast/internal/model/selector"
)

// parseFilters reads both forms: {"name":["x"]} and {"name":{"x":true}}. If keys are given, it refuses others.
func parseFilters(text string, keys ...string) (selector.Filters, error) {
	f := selector.Filters{}
	if text != "" && json.Unmarshal([]byte(text), &f) != nil {
		var sets map[string]map[string]bool
		if json.Unmarshal([]byte(text), &sets) != nil {
			return nil, failure(http.StatusBadRequest, "invalid filter")
		}
		f = selector.Filters{}
		for key, set := range sets {
			f[key] = slices.Sorted(maps.Keys(set))
		}
	}
	for key := range f {
		if len(keys) > 0 && !slices.Contains(keys, key) {
			return nil, failure(http.StatusBadRequest, "invalid filter '%s': use %s", key, strings.Join(keys, ", "))
		}
	}
	return f, nil
}

func (q *request) filters(keys ...string) (selector.Filters, error) {
	return parseFilters(q.query.Get("filters"), keys...)
}

// enums returns the values of a key as those of an enum.
func enums[E ~int32](f selector.Filters, key string, numbers map[string]int32) (all []E, _ error) {
	for _, value := range f[key] {
		n, ok := numbers[strings.ToUpper(value)]
		if !ok {
			return nil, failure(statusEngineFault, "Invalid %s filter: '%s'", key, value)
		}
		all = append(all, E(n))
	}
	return all, nil
}

// parseTime reads Unix seconds with an optional fraction. It returns the zero time for "".
func parseTime(name, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	const digits, bits = 9, 37 // the year stays below 10000, as protobuf demands
	whole, fraction, _ := strings.Cut(text, ".")
	seconds, err := strconv.ParseUint(whole, 10, bits)
	nanos, fractionErr := strconv.ParseUint((fraction + strings.Repeat("0", digits))[:digits], 10, bits)
	if err != nil || fractionErr != nil {
		return time.Time{}, failure(http.StatusBadRequest, "invalid value for %s: %q is not a time in seconds since 1970", name, text)
	}
	return time.Unix(int64(seconds), int64(nanos)), nil
}
