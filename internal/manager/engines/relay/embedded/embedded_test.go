package embedded

import (
	"strings"
	"testing"

	"holdfast/errkind"
)

// Tests are built like a plain go build. This also fails if somebody commits a program.
func TestPlainBuildSaysWhyTheRelayIsMissing(t *testing.T) {
	for _, architecture := range []string{"amd64", "arm64"} {
		if _, err := Program(architecture); err == nil || !strings.Contains(errkind.Hint(err), "with make") {
			t.Errorf("%s: got %v", architecture, err)
		}
	}
}
