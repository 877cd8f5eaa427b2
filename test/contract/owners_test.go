package contract

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/test/testcluster"
)

// under returns the item with the widget of a name as its owner, or without an owner if the name is empty.
func (i item) under(name string) item {
	i.owner = ""
	if name != "" {
		i.owner = "widget/" + name
	}
	return i
}

func (i item) withFinalizers(names string) item {
	i.finalizers = names
	return i
}

func (c *cluster) widget(name string) item {
	c.t.Helper()
	i, err := c.get("widget", name)
	c.ok(err)
	return i
}

// await waits until the widgets that a selector matches have the given names.
func (c *cluster) await(selector, names string) {
	c.t.Helper()
	testcluster.Wait(c.t, fmt.Sprintf("%q to match %q", selector, names), func(context.Context) error {
		found, err := c.where(selector)
		if got := strings.Join(found, " "); err == nil && got != names {
			return fmt.Errorf("it matches %q", got)
		}
		return err
	})
}

func TestFinalizers(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		c.equal(must(c.delete(c.add(widget("plain")))), true)
		c.fails(errorOf(c.delete(widget("plain"))), errkind.NotFound)

		living := c.add(widget("door").withFinalizers("cloud,dns"))
		c.equal(must(c.delete(living)), false)
		marked := c.widget("door")
		c.equal(marked.isDeleting && marked.version > living.version, true)
		c.equal(must(c.delete(marked)), false)
		c.equal(c.widget("door"), marked)
		c.await(".deleting=true", "door")

		// The name stays taken, and the item accepts changes but no new finalizers.
		if _, isHTTP := c.door.(httpDoor); isHTTP { // it creates with a precondition
			c.fails(c.create(widget("door"), guard{}), errkind.OutOfSequence)
		} else {
			c.fails(c.create(widget("door"), guard{}), errkind.Exists)
		}
		c.fails(c.amend(marked.withFinalizers("cloud,dns,mail")), errkind.Refused)
		c.ok(c.amend(marked.withValue("2").withFinalizers("dns")))
		marked = c.widget("door")
		c.equal(fmt.Sprintf("%s %s %t", marked.value, marked.finalizers, marked.isDeleting), "2 dns true")

		c.ok(c.amend(marked.withFinalizers("")))
		c.equal(strings.Join(must(c.watch("widget", "door", marked.version, 1)), ""), "update door")
		c.await(".name=door", "")
	})
}

func TestChildrenGoFirst(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		house := c.add(widget("house"))
		c.add(widget("door").under("house"))
		c.add(widget("knob").under("door").withFinalizers("cloud"))
		free := c.add(widget("free"))
		c.await(".owner=widget/house", "door")

		c.equal(must(c.delete(house)), false)
		c.await(".deleting=true", "door house knob")
		c.equal(c.widget("house").finalizers, "children")

		// Nothing joins or leaves the tree, and nothing skips the children.
		c.fails(c.create(widget("late").under("house"), guard{}), errkind.Refused)
		c.fails(c.amend(free.under("knob")), errkind.Refused)
		c.fails(c.amend(c.widget("knob").under("")), errkind.Refused)
		c.fails(c.amend(c.widget("house").withFinalizers("")), errkind.Refused)

		c.ok(c.amend(c.widget("knob").withFinalizers("")))
		c.await(".name!=free", "")

		var removals []string
		for n := 1; len(removals) < 3; n++ {
			if name, isRemoval := strings.CutPrefix(must(c.watch("widget", "", free.version, n))[n-1], "remove "); isRemoval {
				removals = append(removals, name)
			}
		}
		c.equal(fmt.Sprint(removals), "[knob door house]")
	})
}

func TestOwnersFormTrees(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		c.fails(c.create(widget("door").under("nowhere"), guard{}), errkind.Refused)
		c.fails(c.create(item{kind: "widget", name: "door", value: "1", owner: "house"}, guard{}), errkind.Invalid)
		c.fails(c.create(widget("door").withFinalizers("a b"), guard{}), errkind.Invalid)
		c.fails(c.create(widget("door").withFinalizers("children"), guard{}), errkind.Refused)

		house := c.add(widget("house"))
		c.fails(c.amend(house.under("house")), errkind.Refused)
		door := c.add(widget("door").under("house"))
		c.add(widget("street"))
		c.fails(c.amend(house.under("street")), errkind.Refused)

		c.ok(c.amend(door.under("street")))
		c.ok(c.amend(c.widget("door").under("")))
		c.equal(c.widget("door").owner, "")
		c.equal(must(c.delete(house)), true)

		const longestChain = 8
		last := "street"
		for i := 2; i <= longestChain; i++ {
			last = c.add(widget(fmt.Sprint("link", i)).under(last)).name
		}
		c.fails(c.create(widget("one-more").under(last), guard{}), errkind.Refused)
	})
}

func TestExpiringItemsAreLeaves(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		house, session := c.add(widget("house")), must(c.startSession(""))
		for _, leaf := range []item{widget("lease").withTTL(time.Hour), widget("claim").in(session)} {
			c.fails(c.create(leaf.withFinalizers("cloud"), guard{}), errkind.Refused)
			c.add(leaf.under("house"))
			c.fails(c.create(widget("knob").under(leaf.name), guard{}), errkind.Refused)
		}
		c.fails(c.amend(house.withTTL(time.Hour)), errkind.Refused)
	})
}

// Over gRPC there is no Put, and an update has all fields.
func TestPutKeepsOwnerAndFinalizers(t *testing.T) {
	throughDoors(t, map[string]opener{"Go": openGo, "HTTP": openHTTP}, func(c *cluster) {
		c.add(widget("house"))
		door := c.add(widget("door").under("house").withFinalizers("cloud"))

		c.ok(c.update(door.withValue("2").under("").withFinalizers("")))
		door = c.widget("door")
		c.equal(door.value+" "+door.owner+" "+door.finalizers, "2 widget/house cloud")

		c.ok(c.remove(door))
		c.fails(c.update(c.widget("door")), errkind.Refused)
	})
}

func TestTransactionsWithOwners(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		house, door := widget("house"), widget("door").under("house")
		c.fails(c.transact([]item{house, door.under("nowhere")}, nil), errkind.Refused)
		c.equal(len(must(c.list("widget", ""))), 0)

		c.ok(c.transact([]item{house, door}, nil))
		c.equal(c.widget("door").version, c.widget("house").version)

		c.ok(c.transact(nil, []item{door, house}))
		c.equal(len(must(c.list("widget", ""))), 0)
	})
}

func TestOwnersAndScopes(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		house := c.add(widget("us/house"))
		door := c.add(widget("eu/door").under("us/house"))
		eu := c.scoped(api.KindRight{Kind: "widget", NamePrefix: "eu/", Write: true})

		// The answer is the same whether or not the owner exists.
		c.fails(eu.create(widget("eu/gate").under("us/house"), guard{}), errkind.NotAllowed)
		c.fails(eu.create(widget("eu/gate").under("us/nowhere"), guard{}), errkind.NotAllowed)
		c.fails(eu.amend(door.under("")), errkind.NotAllowed)
		c.ok(eu.amend(door.withValue("2")))

		// The deletion reaches a child outside the deleter's scope.
		us := c.scoped(api.KindRight{Kind: "widget", NamePrefix: "us/", Write: true})
		c.ok(errorOf(us.delete(house)))
		c.await(".name!=none", "")
	})
}

func TestSchemaVersions(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		const first, second = `{"x-holdfast-version": 1, "maximum": 1}`, `{"x-holdfast-version": 2, "maximum": 2}`
		admin := c.asAdmin()
		c.ok(admin.setSchema(first, false))
		c.ok(admin.setSchema(second, false))

		c.fails(admin.setSchema(first, false), errkind.Refused)
		c.fails(admin.setSchema(`{"maximum": 1}`, false), errkind.Refused)
		c.fails(admin.setSchema(`{"x-holdfast-version": 2, "maximum": 1}`, false), errkind.Refused)
		c.fails(admin.setSchema(`{"x-holdfast-version": "3"}`, false), errkind.Invalid)
		c.ok(c.create(widget("door").withValue("2"), guard{}))

		c.ok(admin.setSchema(first, true))
		c.fails(c.create(widget("gate").withValue("2"), guard{}), errkind.Invalid)
	})
}
