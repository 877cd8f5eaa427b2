package differential

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// drawing writes a script from a seed.
type drawing struct {
	*rand.Rand
	strings.Builder
	nodes, images int
	global        bool
}

// draw returns the script of a seed. A service goes through a few episodes after which both sides must be in the same state again, and
// then through one after which they may differ. So a difference in one period excuses nothing in the next.
func draw(seed int) string {
	d := &drawing{Rand: rand.New(rand.NewPCG(uint64(seed), 0))} //nolint:gosec // it must be repeatable
	d.add(fmt.Sprint("scenario seed ", seed))
	for range 3 + d.IntN(2) {
		d.join()
	}
	// With other limits, the history would depend on which slots a node happens to have.
	d.add("history {5|5|1|-1}", "wait 1s")
	switch d.IntN(8) {
	case 0:
		d.job()
	case 1:
		d.loop()
	default:
		d.service()
	}
	return d.String()
}

// add writes lines, with one of the alternatives for each {a|b|…}.
func (d *drawing) add(lines ...string) {
	for _, line := range lines {
		for strings.Contains(line, "{") {
			before, rest, _ := strings.Cut(line, "{")
			inside, after, _ := strings.Cut(rest, "}")
			choices := strings.Split(inside, "|")
			line = before + choices[d.IntN(len(choices))] + after
		}
		if line != "" {
			d.WriteString(strings.Join(strings.Fields(line), " ") + "\n")
		}
	}
}

func (d *drawing) join() {
	d.nodes++
	d.add(fmt.Sprintf("node n%d cpus=16 zone=a", d.nodes))
}

// image defines a new image, and returns the option that selects it.
func (d *drawing) image(behavior string) string {
	d.images++
	d.add(fmt.Sprintf("image v%d %s", d.images, behavior))
	return fmt.Sprintf(" image=v%d ", d.images)
}

const healthy = "{||pull=3s} {||health=4s} {|stop=2s|stop=1h}"

func (d *drawing) job() {
	mode := "mode=replicated-job replicas={3|4|6} max-concurrent={1|2|3}"
	if d.IntN(3) == 0 {
		mode = "mode=global-job"
	}
	d.add("create job " + mode + d.image("{|pull=2s} run={9s|14s}") + "restart-condition={any|on-failure} restart-delay={0s|3s|5s}")
	d.add("wait 6s", "{|elect|exit job 1 1|label n1 zone=b}", "observe 3m", "{update job force|remove job|elect}", "observe 3m")
}

// loop draws a service whose tasks end by themselves.
func (d *drawing) loop() {
	d.add("create web {mode=global|replicas=1|replicas=3}"+
		d.image("{|pull=2s} {run=3s|run=11s|run=3s exit=1|run=70s exit=1|missing|health=1m run=6s exit=1}")+
		"restart-condition={any|any|on-failure|none} restart-delay={0s|3s|5s|12s} restart-max-attempts={1|2|3} {||restart-window=1h}",
		"observe 6m", "update web update-parallelism=0"+d.image(healthy), "observe 1m")
}

func (d *drawing) service() {
	mode := "replicas={1|2|3|4|6}"
	if d.global = d.IntN(4) == 0; d.global {
		mode = "mode=global"
	}
	// The second service has a task on each node, so that chance does not decide whether the loss of a node concerns it.
	d.add("{|create other mode=global volume=other}", "wait 1s")
	d.add("create web "+mode+d.image(healthy)+"constraint=node.labels.zone==a {|reserve-cpu=1} {|stop-grace-period=4s} {||volume=data} "+
		"{|restart-condition=on-failure} {|restart-delay=0s|restart-delay=3s|restart-delay=12s} "+
		"update-parallelism={0|1|2} {||update-delay=3s|update-delay=12s} {|update-monitor=9s} "+
		"rollback-parallelism={0|1|2} {||rollback-delay=7s}", "observe 75s")
	for range 1 + d.IntN(3) {
		d.episode()
	}
	// A start-first update leaves a spread that depends on chance, so nothing may follow it.
	if d.IntN(3) == 0 {
		d.add("update web update-order=start-first {|rollback-order=start-first}", "observe 5s")
	}
	d.lastEpisode()
}

func (d *drawing) episode() {
	switch d.IntN(7) {
	case 0, 1:
		if d.global {
			d.join()
		} else {
			d.add("update web replicas={1|2|3|4|5|6}")
		}
		d.add("wait 2s", "{||elect}", "observe 75s")
	case 2, 3:
		d.add("exit web 1 1", "wait 2s", "{|elect|update web label=x|label n1 zone=a rack=1}", "observe 90s")
	case 4:
		d.add("cut n1", "wait {3s|9s}", "{|elect}", "heal n1", "observe 20s")
	case 5:
		d.add("pause n2", "wait 5s", "{|elect}", "activate n2", "observe 10s")
	default:
		d.update()
	}
}

func (d *drawing) update() {
	d.add("update web"+d.image(healthy), "observe 5m")
	if d.IntN(3) == 0 {
		d.add("rollback web", "observe 5m")
	}
}

func (d *drawing) lastEpisode() {
	switch d.IntN(12) {
	case 0:
		d.add("pick busy web", "kill busy", "observe 1m", "{start|remove-node} busy", "observe 40s")
	case 1:
		d.add("pick busy web", "cut busy", "observe 1m", "heal busy", "observe 40s")
	case 2:
		d.add("pick busy web", "{kill|stop} busy", "wait 4s", "start busy", "observe 40s")
	case 3:
		d.add("pick busy web", "drain busy", "observe 2m", "activate busy", "observe 20s")
	case 4:
		d.add("pick busy web", "label busy zone=b", "observe 1m")
	case 5, 6, 11:
		d.failedUpdate()
	case 7, 8:
		d.update()
	case 9:
		d.add("exit web 1 0", "observe 40s")
	default:
		d.add("remove web", "observe 20s")
	}
}

// failedUpdate draws an update that fails. Further steps follow only if both sides are in the same state afterwards: all slots have
// failed together, or the update was rolled back.
func (d *drawing) failedUpdate() {
	update := "update web" + d.image("{missing pull=2s|run=3s exit=1|health=1m run=3s exit=1}")
	switch d.IntN(4) {
	case 0:
		d.add(update+"restart-condition=none update-failure-action={pause|rollback|continue} {||update-max-failure-ratio=0.4}", "observe 5m")
	case 1:
		d.add(update+"restart-condition=any restart-delay={5s|12s} update-failure-action={pause|rollback}", "observe 2m")
	case 2:
		d.add(update+"restart-condition=none update-parallelism=0 update-order=stop-first", "observe 1m")
		d.add([]string{"rollback web", "update web" + d.image(healthy)}[d.IntN(2)], "observe 3m")
	default:
		d.add(update+"restart-condition={none|any} restart-delay=12s update-failure-action=rollback", "observe 3m")
		d.add("update web"+d.image(healthy), "observe 5m")
	}
}
