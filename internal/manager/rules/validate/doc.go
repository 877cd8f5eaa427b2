// Package validate checks values that need nothing but themselves to be judged: names, containers, templates, placements and resources.
//
//	err := validate.Annotations("spec.annotations", &spec.Annotations, validate.DNSName())
//
// Each function takes the path of the value in the request, and returns an error of package errkind that names the field. Checks that
// read other objects are in internal/manager/rules.
package validate
