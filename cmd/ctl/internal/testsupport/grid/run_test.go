package grid

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

// kind says what a command asks for.
type kind int

const (
	brings   kind = iota + 1 // a version
	restarts                 // new containers with the image that the service has
	labels                   // a change that concerns no container
	scales
	goesBack
)

// request is what a user wants of a command. The zero value is nothing that the judges check.
type request struct {
	kind     kind
	version  version // that it brings
	replicas int     // that it scales to

	isAtomic    bool
	isDetached  bool
	breaksOther bool // the same release makes the database crash
}

// command is something that a user has done, or that has happened to the cluster.
type command struct {
	request
	simcluster.Result
	phase        phase
	line         string
	began, ended time.Time
}

func (c *command) isDocker() bool { return strings.HasPrefix(c.line, "docker") }

// wasRefused reports whether a command has failed before it could wait for anything.
func (c *command) wasRefused() bool { return c.Code != 0 && c.ended.Equal(c.began) }

// run is a story that was played.
type run struct {
	story story
	setting
	commands   []*command // in the order in which they began
	containers []*container
	settled    map[phase]time.Time // when each phase is judged
}

// tried returns the version of the first change.
func (r *run) tried() version { return version{2, r.story.program} }

// commandOf returns the first command of a phase, which must have one.
func (r *run) commandOf(ph phase) *command {
	return r.commands[slices.IndexFunc(r.commands, func(c *command) bool { return c.phase == ph })]
}

// of returns all containers of a service.
func (r *run) of(service string) []*container {
	return where(r.containers, func(c *container) bool { return c.Service == service })
}

func where[T any](all []T, meets func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(one T) bool { return !meets(one) })
}

func runsAt(c *container, at time.Time) bool {
	return !c.Started.IsZero() && !c.Started.After(at) && (c.Ended.IsZero() || c.Ended.After(at))
}

// running returns the containers of web that run at a time.
func (r *run) running(at time.Time) []*container {
	return where(r.of(web), func(c *container) bool { return runsAt(c, at) })
}

// healthy returns those of the running containers whose program works.
func (r *run) healthy(at time.Time) []*container {
	return where(r.running(at), func(c *container) bool { return versionOf(c).works() })
}

// outcome returns the exit codes, and the containers after the second action, the recovery and the good file.
func (r *run) outcome() string {
	var parts []string
	for _, ph := range []phase{first, second, recovery, healing} {
		var words []string
		for _, c := range where(r.commands, func(c *command) bool { return c.phase == ph }) {
			words = append(words, fmt.Sprint(c.Code))
		}
		if ph != first {
			words = append(words, r.summary(r.settled[ph]))
		}
		parts = append(parts, strings.Join(words, " "))
	}
	return strings.Join(parts, " | ")
}

// isTrying reports whether a container of a version was created shortly before a time, as in a crash loop.
func (r *run) isTrying(v version, at time.Time) bool {
	const longestRestart = 25 * time.Second
	return slices.ContainsFunc(r.of(web), func(c *container) bool {
		return versionOf(c) == v && c.Created.Before(at) && c.Created.After(at.Add(-longestRestart))
	})
}

// summary lists the versions of the healthy containers at a time. A version that keeps failing is listed once, with a question mark,
// whichever point its restarts have reached.
func (r *run) summary(at time.Time) string {
	var words []string
	for _, c := range r.healthy(at) {
		words = append(words, versionOf(c).String())
	}
	for _, v := range []version{r.tried(), {3, "crash"}, {4, "crash"}} {
		if !v.works() && at.Before(r.settled[healing]) && r.isTrying(v, at) {
			words = append(words, v.String()+"?")
		}
	}

	slices.Sort(words)
	return fmt.Sprint(words)
}

// timeline describes the commands and the containers. Times are seconds since the first change.
func (r *run) timeline() string {
	type row struct {
		at   time.Time
		text string
	}
	var rows []row
	origin := r.settled[setup]
	seconds := func(at time.Time) string {
		if at.IsZero() {
			return "-"
		}
		return fmt.Sprintf("%.1f", at.Sub(origin).Seconds())
	}

	for _, c := range where(r.commands, func(c *command) bool { return c.phase != setup || c.Code != 0 }) {
		lines := strings.Split(strings.TrimSpace(c.Output), "\n")
		said := strings.Join(lines[max(0, len(lines)-3):], "\n          > ")
		rows = append(rows, row{c.began, fmt.Sprintf("%s: %s: exit %d at %s\n          > %s", c.phase, c.line, c.Code, seconds(c.ended), said)})
	}

	// Of a crash loop, only the first restarts after each command are of interest.
	repeats := map[string]int{}
	for _, c := range r.containers {
		name := fmt.Sprintf("%s in slot %s", c.Image, c.Slot)
		key := fmt.Sprint(name, len(where(r.commands, func(cmd *command) bool { return !cmd.began.After(c.Created) })))
		repeats[key]++
		if !cmp.Or(c.Ended, origin).Before(origin) && (repeats[key] <= 3 || versionOf(c).works()) {
			text := fmt.Sprintf("  %s on %s from %s to %s %s", name, c.Node, seconds(c.Started), seconds(c.Ended), c.State)
			rows = append(rows, row{c.Created, text})
		}
	}

	slices.SortStableFunc(rows, func(a, b row) int { return a.at.Compare(b.at) })
	var text strings.Builder
	for _, row := range rows {
		fmt.Fprintf(&text, "%7s %s\n", seconds(row.at), row.text)
	}
	return text.String()
}
