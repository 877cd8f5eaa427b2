package world

import (
	"cmp"
	"strings"
)

// Outcome is how the users of a service have fared in a period. Unlike an Observation, it says nothing of how the managers got there.
type Outcome struct {
	Wanted   int            // at the end: the number of replicas
	Healthy  map[string]int // at the end: the number of slots that serve and will keep serving, by image
	Update   string         // at the end: the state of the update
	Strayed  int            // the seconds in which a container had its volume on another node than its slot's first one
	Served   int            // the sum of the seconds in which each slot has served
	Shared   int            // the seconds in which a slot had two containers on one writable volume
	Replaced int            // the number of new tasks
	Commands []*Command     // those that began in the period
}

// HealthyTasks returns the number of slots that keep serving, with any image.
func (o Outcome) HealthyTasks() (n int) {
	for _, slots := range o.Healthy {
		n += slots
	}
	return n
}

// HasFailed reports whether the update was paused or rolled back.
func (o Outcome) HasFailed() bool {
	return o.Update == "paused" || strings.HasPrefix(o.Update, "rollback")
}

// measure adds the second that has just passed to the outcome of a service.
func (w *world) measure(service string, o *Outcome) {
	serving, writers := map[string]bool{}, map[[3]string]int{}
	for _, c := range w.containers(service) {
		if c.serves(w.now) {
			serving[c.slot()] = true
		}
		if c.Volume != "" {
			writers[[...]string{c.slot(), c.Node, c.Volume}]++
		}
		if c.Volume != "" && w.homes[c.name()] != c.Node {
			o.Strayed++
		}
	}
	o.Served += len(serving)
	for _, n := range writers {
		if n > 1 {
			o.Shared++
		}
	}
}

// conclude returns the outcome of a period that has ended.
func (w *world) conclude(service string, p *period, s Service) Outcome {
	o := p.outcome
	o.Wanted, o.Update, o.Replaced, o.Healthy = s.Replicas, p.update, p.created, map[string]int{}
	images := map[string]string{} // by slot
	for _, c := range w.containers(service) {
		if c.keepsServing(w.now - 1) {
			images[c.slot()] = cmp.Or(images[c.slot()], c.Image)
		}
	}
	for _, image := range images {
		o.Healthy[image]++
	}
	return o
}
