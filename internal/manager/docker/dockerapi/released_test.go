package dockerapi

import (
	"testing"

	"holdfast/internal/model/convert"
	"holdfast/internal/testsupport/compat"
)

func TestReleasedRoutes(t *testing.T) {
	var lines []string
	for _, r := range New(Config{}).routes() {
		lines = append(lines, r.pattern)
	}
	for v := convert.Oldest; v <= convert.Newest; v++ {
		lines = append(lines, "version "+v.String())
	}
	compat.Check(t, "docker-routes", lines)
}
