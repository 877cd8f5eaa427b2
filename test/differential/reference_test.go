package differential

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/internal/testsupport/manualtest"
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

const tradeOffsHead = `
## Trade-offs

A second test updates programs that behave like real ones, with Swarm's settings, and checks that you are no worse off than on Swarm:

* If Swarm ends with all tasks healthy, or on a new version that works, so does Holdfast.
* If Swarm fails an update that leaves a server without its tasks, Holdfast does not report success.
* Tasks serve for at least as long, and two containers write to one volume for at most as long. Each replaced task may cost a second.
* A docker command that does what it was asked on Swarm, and exits with 0, also exits with 0 here.

The test allows only these exceptions. None of them allows a false success.

| name | what you gain | what it can cost |
|---|---|---|
`

// TestReference checks that the manual shows the lists of differences and trade-offs.
func TestReference(t *testing.T) {
	var page strings.Builder
	page.WriteString(referenceHead)
	for _, d := range differences() {
		if d.when == "" || d.swarm == "" || d.ours == "" {
			t.Errorf("the explanation of %s is incomplete", d.name)
		}
		fmt.Fprintf(&page, "| `%s` | %s | %s | %s |\n", d.name, d.when, d.swarm, d.ours)
	}
	page.WriteString(tradeOffsHead)
	for _, trade := range tradeOffs() {
		fmt.Fprintf(&page, "| `%s` | %s | %s |\n", trade.name, trade.gain, trade.cost)
	}
	manualtest.CheckText(t, page.String(), "../../docs/reference/orchestrator-differences.md")
}
