package differential

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/reference"
)

const referenceHead = `# Differences of the orchestrator

<!-- Generated from the list in test/differential by make generate. -->

A test runs the same scenarios against Holdfast's orchestrator and against SwarmKit, the orchestrator of Docker Swarm. The table
lists the differences that the test allows, under the names that the test uses. Any other difference fails the test. [Differences
from Docker Swarm](differences.md) covers the other topics.

The [glossary](glossary.md#orchestration) defines slot and successor. The *history limit* is Swarm's task history limit. To
*prepare* a task, an engine pulls its image and creates its container, but does not start it. An *eviction* removes a task from a
node that no longer meets the placement constraints.

| name | situation | Docker Swarm | Holdfast |
|---|---|---|---|
`

// TestReference checks that the manual shows the list of differences.
func TestReference(t *testing.T) {
	var page strings.Builder
	page.WriteString(referenceHead)
	for _, d := range differences() {
		if d.when == "" || d.swarm == "" || d.ours == "" {
			t.Errorf("the explanation of %s is incomplete", d.name)
		}
		fmt.Fprintf(&page, "| `%s` | %s | %s | %s |\n", d.name, d.when, d.swarm, d.ours)
	}
	reference.CheckText(t, page.String(), "../../docs/reference/orchestrator-differences.md")
}
