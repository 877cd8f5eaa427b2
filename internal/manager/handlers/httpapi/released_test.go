package httpapi

import (
	"testing"

	"holdfast/internal/testsupport/compat"
)

func TestReleasedRoutes(t *testing.T) {
	var lines []string
	for route, parameters := range Endpoints() {
		lines = append(lines, route)
		for _, name := range parameters {
			lines = append(lines, route+"?"+name)
		}
	}
	compat.Check(t, "http-routes", lines)
}
