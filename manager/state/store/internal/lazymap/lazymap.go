// Package lazymap adds entries to maps that are created on first use.
package lazymap

// With returns m with an entry added. It creates the map if m is nil.
func With[K comparable, V any](m map[K]V, key K, value V) map[K]V {
	if m == nil {
		m = map[K]V{}
	}
	m[key] = value
	return m
}
