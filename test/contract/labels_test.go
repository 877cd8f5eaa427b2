package contract

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
)

func (i item) on(seat string) item {
	i.seat = seat
	return i
}

func (c *cluster) isRefused(err error, words string) {
	c.t.Helper()
	if !errkind.Is(err, errkind.Refused) || !strings.Contains(err.Error(), words) {
		c.t.Errorf("got %v, want a refusal with %q", err, words)
	}
}

func TestIndexedLabels(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		c.add(widget("ann").on("1"))
		c.add(widget("bob").on("1"))
		c.fails(c.index(false), errkind.NotAllowed)
		c.ok(c.asAdmin().index(false))
		c.equal(fmt.Sprint(must(c.where("seat=1"))), "[ann bob]")

		c.ok(c.put(widget("ann").on("2")))
		c.add(widget("eve").on("1"))
		c.equal(fmt.Sprint(must(c.where("seat=1"))), "[bob eve]")
		c.equal(fmt.Sprint(must(c.where("seat=2"))), "[ann]")
	})
}

func TestUniqueLabels(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		admin := c.asAdmin()
		ann, bob := c.add(widget("ann").on("1").withFinalizers("refund")), c.add(widget("bob").on("1"))
		c.isRefused(admin.index(true), `ann and bob both have the value "1"`)
		c.ok(c.update(bob.on("2")))
		c.ok(admin.index(true))

		c.isRefused(c.create(widget("eve").on("1"), guard{}), `labels.seat: the value "1" is taken by widget/ann`)
		c.isRefused(c.put(widget("bob").on("1")), "taken by widget/ann")
		c.isRefused(c.transact([]item{widget("x").on("3"), widget("y").on("3")}, nil), `the value "3" is taken`)
		c.ok(c.transact([]item{widget("x"), widget("y"), widget("eve").on("2")}, []item{bob})) // only the result counts

		// A cleanup ends before the value is free.
		c.equal(must(c.delete(ann)), false)
		c.isRefused(c.put(widget("x").on("1")), "widget/ann, which is being deleted")
		c.ok(c.amend(c.widget("ann").withFinalizers("")))
		c.await("seat=1", "")
		c.ok(c.put(widget("x").on("1")))

		// Neither a change of the schema by a client that knows no indexes, nor a restore, ends the rule.
		c.ok(admin.setSchema("{}", false))
		c.refound()
		c.isRefused(c.put(widget("y").on("1")), "taken by widget/x")

		err := c.scoped(api.KindRight{Kind: "widget", NamePrefix: "eu/", Write: true}).put(widget("eu/1").on("1"))
		c.isRefused(err, "taken by another resource")
	})
}
