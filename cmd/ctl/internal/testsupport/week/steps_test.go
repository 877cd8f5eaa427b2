package week

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// kind is what the operator looks after.
type kind string

const (
	replicated kind = "replicated"
	global     kind = "global"
	stack      kind = "stack"
	scheduled  kind = "scheduled"
)

// The services besides the main one.
const (
	migration = "shop_migrate"
	reports   = "reports"
	report    = reports + "_job"
)

// setting is what stays the same during a run.
type setting struct {
	kind          kind
	canary        int
	promoteAfter  time.Duration
	failureAction string
	othersAction  string // the failure action of the stack's other services
	startFirst    bool
	onePerNode    bool
	hasVolume     bool // the stack's database
}

// main returns the service that has the canaries.
func (s setting) main() string {
	if s.kind == stack {
		return "shop_web"
	}
	return "web"
}

func (s setting) order() string {
	if s.startFirst {
		return "start-first"
	}
	return "stop-first"
}

// step is one thing that happens. Its number chooses among the variants, whatever the steps before it were.
type step struct {
	what  string
	n     int
	picks []string // the variants that a script has named
}

// script parses steps such as "deploy:crash:-d rollback". A step takes the first of the variants that are not named.
func script(text string) (steps []step) {
	for word := range strings.FieldsSeq(text + " settle") {
		parts := strings.Split(word, ":")
		steps = append(steps, step{what: parts[0], picks: parts[1:]})
	}
	return steps
}

// choose takes the next choice from a step.
func choose[T any](s *step, choices ...T) T {
	for _, choice := range choices {
		if slices.Contains(s.picks, strings.TrimSpace(fmt.Sprint(choice))) {
			return choice
		}
	}
	chosen := choices[s.n%len(choices)]
	s.n /= len(choices)
	return chosen
}

func draw(seed uint64) (s setting, steps []step) {
	r := rand.New(rand.NewPCG(seed, 0))
	all := &step{n: r.Int()}
	s.kind = choose(all, replicated, replicated, replicated, global, stack, stack, stack, scheduled)
	s.canary, s.failureAction = choose(all, 0, 1, 1, 1), choose(all, "pause", "rollback")
	s.promoteAfter = choose(all, 0, 0, 20*time.Second, time.Minute)
	s.startFirst = choose(all, false, false, true)
	s.onePerNode = s.kind == replicated && !s.startFirst && choose(all, false, false, true)
	s.othersAction = choose(all, "pause", "pause", "continue")
	menu := "deploy deploy deploy deploy again promote rollback rollback rollback advice advice rotate scale stop wait lose drain" +
		" elect outage halt"
	if s.kind == scheduled {
		menu = "schedule schedule schedule wait wait clock clock lose elect outage halt"
	}
	if s.hasVolume = s.kind == stack && choose(all, false, true); s.hasVolume {
		menu += " rename rename move"
	}
	choices := strings.Fields(menu)
	for range 12 {
		steps = append(steps, step{what: choices[r.IntN(len(choices))], n: r.IntN(1 << 30)})
		if r.IntN(3) == 0 {
			steps = append(steps, step{what: "settle"})
		}
	}
	return s, append(steps, step{what: "settle"})
}

// begin deploys the first version.
func (w *world) begin() {
	first := w.build("web", good)
	w.approved[first], w.replicas = true, []int{3}
	var o outcome
	switch w.kind {
	case stack:
		w.file = file{web: first, db: w.build("db", good), worker: w.build("worker", good), migrate: w.build("migrate", works)}
		w.file.dbName, w.file.key = firstName, "first"
		o = w.ctl("stack deploy -c - shop", w.compose())
	case scheduled:
		o = w.deploySchedule(1)
	default:
		w.ctl("secret create key -", "first")
		mode := "--replicas 3"
		if w.kind == global {
			mode, w.replicas = "--mode global", []int{0}
		} else if w.onePerNode {
			mode, w.replicas = "--replicas 4 --replicas-max-per-node 1 -d", []int{4}
		}
		o = w.ctl(fmt.Sprintf("service create --name web %s --secret key --update-canary %d --update-promote-after %v "+
			"--update-failure-action %s --update-order %s %s", mode, w.canary, w.promoteAfter, w.failureAction, w.order(), first), "")
		w.file.web = first
	}
	if o.code != 0 {
		w.t.Fatalf("the first deployment fails: %s", o.output)
	}
	time.Sleep(10 * time.Second)
}

// build returns a new image.
func (w *world) build(name, behavior string) string {
	w.images++
	return fmt.Sprintf("%s:%d-%s", name, w.images, behavior)
}

func (w *world) take(s step) {
	switch s.what {
	case "deploy":
		w.deployNew(&s)
	case "again":
		w.deploy(&s)
	case "promote":
		w.run(w.noun() + " promote " + w.name() + choose(&s, "", " -d"))
	case "rollback":
		w.rollBack(&s)
	case "advice":
		if len(w.advice) > 0 {
			w.run(strings.ReplaceAll(choose(&s, w.advice...), "NUMBER", choose(&s, "1", "2", "3")))
		}
	case "rotate":
		w.rotate(&s)
	case "scale":
		if w.kind != global {
			w.run(fmt.Sprintf("service scale%s %s=%d", choose(&s, "", " -d"), w.main(), choose(&s, 2, 3, 4, 1)))
		}
	case "stop":
		w.stopAndStart(&s)
	case "halt":
		w.halt(&s)
	case "rename":
		w.rename(&s)
	case "move":
		w.move()
	case "schedule":
		w.changeSchedule(&s)
	case "wait":
		w.wait(choose(&s, 3*time.Second, 20*time.Second, 150*time.Second, time.Second))
	case "settle":
		w.settle()
	default:
		w.upset(&s)
	}
	time.Sleep(300 * time.Millisecond)
}

func (w *world) wait(d time.Duration) {
	w.Locked(func() { w.note("wait %v", d) })
	time.Sleep(d)
}

func (w *world) noun() string {
	if w.kind == stack {
		return "stack"
	}
	return "service"
}

func (w *world) name() string {
	if w.kind == stack {
		return "shop"
	}
	return "web"
}

func (w *world) rollBack(s *step) {
	form := choose(s, "plain", "plain", "plain", "number", "stable", "docker", "service")
	detach := choose(s, "", "", " -d")
	if w.kind == stack && form == "service" && choose(s, "", "job") != "" {
		w.run("service rollback " + migration + detach)
		return
	}
	switch form {
	case "plain":
		w.run(w.noun() + " rollback " + w.name() + detach)
	case "number":
		w.run(fmt.Sprintf("%s rollback %s --to %d%s", w.noun(), w.name(), choose(s, 1, 2, 3, 4), detach))
	case "stable":
		w.run("service rollback " + w.main() + " --to stable" + detach)
	case "service":
		w.run("service rollback " + w.main() + detach)
	default:
		w.act(&action{line: "docker service rollback " + w.main()}, func() outcome {
			return w.updateWithDocker(w.main(), "&rollback=previous", func(map[string]any) {})
		})
	}
}

func (w *world) rotate(s *step) {
	name, content := "key", w.build("secret", "data")
	if w.kind == stack {
		name = "shop_key"
	}
	a := &action{line: "ctl secret rotate " + name + " -" + choose(s, "", " -d")}
	w.act(a, func() outcome { return w.ctl(strings.TrimPrefix(a.line, "ctl "), content) })
	id := find(a.output, `(?m)^(\w{25})$`)
	w.Locked(func() {
		if a.code == 0 && a.after.secretID != id {
			w.fail("the rotation succeeds, but the service keeps an earlier secret")
		}
		if a.unpromoted && a.after.image == a.before.image && a.after.secretID == id {
			w.rotated = id
		}
		if a.waited() && !a.isHeld() && is(a.after.image, good) && w.calm(a.took+time.Minute) {
			w.claim(func() {
				if n := w.count(func(c *container) bool { return c.Secret != content }); n > 0 {
					w.fail("the rotation has succeeded, but %d containers have an earlier secret", n)
				}
			})
		}
	})
	if w.kind == stack && a.code == 0 && choose(s, "", "file") != "" {
		w.file.key = content
		w.deployStack("")
	}
}

// upset takes a node or the managers away, or brings a node back.
func (w *world) upset(s *step) {
	e := w.Engine(choose(s, "n1", "n2", "n3"))
	mark := func(what string) {
		w.Locked(func() {
			w.note("%s", what)
			w.upsetAt, w.claims = time.Now(), nil
		})
	}
	switch s.what {
	case "lose":
		mark(e.Name + " is cut off")
		w.Locked(func() { e.CutOff, w.lostAt[e.Name] = true, time.Now() })
		w.whileLost(choose(s, 10*time.Second, time.Minute, 4*time.Minute), e)
		mark(e.Name + " is back")
		w.Locked(func() { e.CutOff, w.lostAt[e.Name] = false, time.Now() })
	case "drain":
		verb := "drain --yes -d "
		w.Locked(func() {
			if i := slices.IndexFunc(w.Engines, func(e *engine) bool { return w.drained[e.Name] }); i >= 0 {
				e, verb = w.Engines[i], "activate "
			}
			w.drained[e.Name] = !w.drained[e.Name]
		})
		mark("the operator maintains " + e.Name)
		if o := w.run("node " + verb + e.Name); o.code != 0 {
			w.Locked(func() { w.fail("the node cannot be maintained") })
		}
	case "elect":
		w.Locked(func() { w.note("another manager becomes the leader") })
		w.Manager.Elect()
	case "outage":
		mark("all managers stop")
		w.Manager.Stop()
		time.Sleep(choose(s, 5*time.Second, 90*time.Second))
		mark("the managers are back")
		w.Manager.Start()
	case "clock":
		w.stepClock()
	}
}
