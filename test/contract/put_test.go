package contract

import (
	"testing"

	"holdfast/errkind"
)

func (i item) withStatus(status string) item {
	i.status = status
	return i
}

func TestPutKeepsWhatControllersHaveWritten(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		wanted := widget("door").withFinalizers("billing")
		c.ok(c.put(wanted))
		c.ok(c.amend(c.widget("door").withFinalizers("billing,cloud").withStatus(`"ready"`)))
		reconciled := c.widget("door")

		c.ok(c.put(wanted))
		c.equal(c.widget("door"), reconciled)

		c.ok(c.put(wanted.withFinalizers("dns").withStatus(`"lost"`)))
		c.equal(c.widget("door").finalizers, "billing,cloud,dns")
		c.equal(c.widget("door").status, `"lost"`)

		c.ok(c.amend(c.widget("door").withFinalizers("dns")))
		c.equal(c.widget("door").finalizers, "dns")
	})
}

func TestCopyTakesNeitherStatusNorSession(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		c.add(widget("door").withValue("2").withStatus(`"ready"`))
		c.add(widget("used").withStatus(`"own"`))
		for range 2 {
			c.ok(c.duplicate("door", "gate"))
			c.ok(c.duplicate("door", "used"))
			c.ok(c.duplicate("door", "door"))
			c.equal(c.widget("gate").value+c.widget("gate").status, "2")
			c.equal(c.widget("used").value+c.widget("used").status, `2"own"`)
			c.equal(c.widget("door").status, `"ready"`)
		}

		c.add(widget("claim").in(must(c.startSession(""))))
		c.ok(c.duplicate("claim", "claim"))
		c.fails(c.duplicate("claim", "archive"), errkind.Invalid)
		c.fails(c.duplicate("claim", "gate"), errkind.Invalid)
	})
}
