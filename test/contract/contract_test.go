package contract

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
)

func widget(name string) item { return item{kind: "widget", name: name, value: "1"} }

func (i item) withValue(value string) item {
	i.value = value
	return i
}

func (i item) withTTL(ttl time.Duration) item {
	i.ttl = ttl
	return i
}

func (i item) in(session string) item {
	i.session = session
	return i
}

func errorOf[T any](_ T, err error) error { return err }

func TestVersions(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		first := c.add(widget("door"))
		c.ok(c.update(first))
		c.equal(must(c.get("widget", "door")), first)

		c.ok(c.update(first.withValue("2")))
		c.fails(c.update(first.withValue("3")), errkind.OutOfSequence)
		c.fails(c.create(widget("gate"), guard{other: &first}), errkind.OutOfSequence)
		c.fails(c.create(widget("gate"), guard{unchanged: &first}), errkind.OutOfSequence)
		c.equal(must(c.get("Widget", "DOOR")).value, "2")
		c.fails(errorOf(c.get("widget", "gate")), errkind.NotFound)
	})
}

// An item outlives each renewal by its time to live. A slow machine can only make that longer.
func TestExpiry(t *testing.T) {
	const ttl = 4 * time.Second
	throughEachDoor(t, func(c *cluster) {
		renewed, repeated := c.add(widget("renewed").withTTL(ttl)), c.add(widget("repeated").withTTL(ttl))
		c.awaitRemoval(c.add(widget("short").withTTL(time.Second)))

		sent := time.Now()
		c.ok(c.renew(renewed))
		c.ok(c.update(repeated))

		c.awaitRemoval(repeated)
		if _, isHTTP := c.door.(httpDoor); isHTTP { // only there does an unchanged write renew
			c.equal(time.Since(sent) >= ttl, true)
		}
		c.awaitRemoval(renewed)
		c.equal(time.Since(sent) >= ttl, true)
		c.fails(c.renew(renewed), errkind.NotFound)
	})
}

func TestSessions(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		session := must(c.startSession(""))
		claim := c.add(widget("claim").in(session))
		c.ok(c.update(claim.withValue("2")))
		claim = must(c.get("widget", "claim"))
		c.equal(claim.session, session)
		c.ok(c.create(widget("fenced"), guard{session: session}))

		c.ok(c.endSession(session))
		c.awaitRemoval(claim)
		c.fails(c.create(widget("late").in(session), guard{}), errkind.Refused)
		c.fails(c.create(widget("late"), guard{session: session}), errkind.OutOfSequence)
		c.equal(fmt.Sprint(must(c.list("widget", ""))), "[fenced]")
	})
}

func TestElections(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		first := must(c.startSession("painter"))
		c.fails(errorOf(c.startSession("painter")), errkind.Exists)
		c.fails(c.update(must(c.get("leader", "painter")).withTTL(0)), errkind.Refused)

		c.ok(c.remove(must(c.get("leader", "painter"))))
		second := must(c.startSession("painter"))
		c.fails(c.create(widget("door"), guard{session: first}), errkind.OutOfSequence)
		c.ok(c.create(widget("door"), guard{session: second}))
	})
}

func TestRestoreEndsFences(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		sessions := []string{must(c.startSession("")), must(c.startSession("painter"))}
		leader, plain := must(c.get("leader", "painter")), c.add(widget("plain").withTTL(time.Hour))
		c.refound()

		for _, session := range sessions {
			c.fails(c.create(widget("late"), guard{session: session}), errkind.OutOfSequence)
			c.fails(c.create(widget("late").in(session), guard{}), errkind.Refused)
		}
		c.fails(c.create(widget("late"), guard{other: &leader}), errkind.OutOfSequence)
		c.fails(errorOf(c.admin.Expiry().Renew(c.context(), &holdfast.RenewRequest{ID: sessions[0]})), errkind.Refused)
		c.fails(c.update(leader), errkind.OutOfSequence)
		if _, isGo := c.door.(goDoor); !isGo { // a table renews by name, and only Lead has a fence
			c.fails(c.renew(leader), errkind.OutOfSequence)
		}

		// Other items keep their versions, and the former leader can make way.
		c.ok(c.renew(plain))
		c.ok(c.create(widget("door"), guard{other: &plain}))
		c.ok(c.remove(must(c.get("leader", "painter"))))
		c.ok(c.create(widget("gate"), guard{session: must(c.startSession("painter"))}))
	})
}

// A program may keep its own items in the kinds that Holdfast's clients use. No value tells them apart, so a restore gives all a new
// version.
func TestRestoreEndsFencesWithAnyValue(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		c.door = c.scoped(api.KindRight{Kind: "widget", Write: true},
			api.KindRight{Kind: "session", NamePrefix: "ann", Write: true}, api.KindRight{Kind: "leader", NamePrefix: "ann", Write: true})

		var all []item
		for _, kind := range []string{"session", "leader"} {
			all = append(all, c.add(item{kind: kind, name: "ann", value: `{"cart":1}`, ttl: time.Hour}))
		}
		c.refound()

		for _, own := range all {
			c.fails(c.create(widget(own.kind), guard{other: &own}), errkind.OutOfSequence)
			c.fails(c.update(own.withValue(`{"cart":2}`)), errkind.OutOfSequence)

			own = must(c.get(own.kind, own.name))
			c.ok(c.renew(own))
			c.ok(c.create(widget(own.kind), guard{other: &own}))
			c.ok(c.update(own.withValue(`{"cart":2}`)))
		}
	})
}

func TestScopes(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		own, other := c.add(widget("eu/1")), c.add(widget("us/1"))
		c.add(widget("east"))
		eu := c.scoped(api.KindRight{Kind: "widget", NamePrefix: "eu/", Write: true})

		// The answer is the same whether or not something exists there.
		for _, outside := range []string{"us/1", "nowhere"} {
			other.name = outside
			c.fails(errorOf(eu.get("widget", outside)), errkind.NotAllowed)
			c.fails(errorOf(eu.list("widget", outside)), errkind.NotAllowed)
			c.fails(errorOf(eu.watch("widget", outside, own.version, 1)), errkind.NotAllowed)
			c.fails(eu.create(widget("eu/2"), guard{unchanged: &other}), errkind.NotAllowed)
			c.fails(eu.create(widget("eu/2"), guard{other: &other}), errkind.NotAllowed)
		}
		for _, overlapping := range []string{"", "E", "eu/1"} {
			c.equal(fmt.Sprint(must(eu.list("widget", overlapping))), "[eu/1]")
		}
	})
}

func TestQuota(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		old := c.add(widget("old"))
		settings := must(client.Collect(c.admin.Clusters(c.context(), nil)))[0]
		settings.Spec.ResourceQuota = &api.ResourceQuota{KindBytes: map[string]uint64{"widget": 1}}
		must(c.admin.Control().UpdateCluster(c.context(),
			&api.UpdateClusterRequest{ClusterID: settings.ID, ClusterVersion: &settings.Meta.Version, Spec: &settings.Spec}))

		c.fails(c.create(widget("new"), guard{}), errkind.Limit)
		lease := c.add(widget("lease").withTTL(time.Hour))
		c.fails(c.update(lease.withTTL(0)), errkind.Limit)
		c.ok(c.update(lease.withValue("22")))
		c.ok(c.update(old.withValue("2")))
	})
}

func TestRetries(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		once := guard{key: c.admin.NewRequestID()}
		c.ok(c.create(widget("door"), once))
		c.ok(c.remove(must(c.get("widget", "door"))))

		c.ok(c.create(widget("door"), once))
		c.fails(c.create(widget("gate"), once), errkind.Invalid)
		c.equal(len(must(c.list("widget", ""))), 0)
	})
}

func TestWatches(t *testing.T) {
	throughEachDoor(t, func(c *cluster) {
		door := c.add(widget("door"))
		c.add(widget("gate"))
		c.ok(c.update(door.withValue("2")))
		c.ok(c.remove(c.add(widget("dome"))))

		c.equal(strings.Join(must(c.watch("widget", "do", door.version, 3)), ", "), "update door, create dome, remove dome")
	})
}

func TestValuesAreWhatWasChecked(t *testing.T) {
	const twice = `{"n":99,"n":1}`
	throughEachDoor(t, func(c *cluster) {
		older := c.add(widget("older").withValue(twice))
		must(c.admin.SetSchema(c.context(), "widget", &api.Schema{JSON: `{"properties": {"n": {"maximum": 5}}}`}))

		c.fails(c.create(widget("door").withValue(twice), guard{}), errkind.Invalid)
		c.fails(c.update(c.add(widget("door").withValue(`{"n":1}`)).withValue(twice)), errkind.Invalid)
		c.ok(c.update(older.withTTL(time.Hour)))

		c.ok(c.update(c.add(widget("cut").withValue(`"\ud83d"`)).withValue(`"\ud83e"`)))
		c.equal(must(c.get("widget", "cut")).value, `"\ud83e"`)
	})
}
