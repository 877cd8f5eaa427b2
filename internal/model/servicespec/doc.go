// Package servicespec knows what the spec of a service means: its defaults, its jobs, and whether two specs ask for the same tasks.
//
//	if !servicespec.SameWork(&t.Spec, &s.Spec.Task) { ... } // the task must be replaced
//
// Different tools spell the same spec differently, so the comparisons look at the meaning and not at the bytes.
package servicespec
