package rollout

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/internal/cli"
	"holdfast/internal/model/orchestration/progress"
)

// rarely is the time between two lines about the same service if they do not go to a terminal.
const rarely = 10 * time.Second

// lasting is how long a reason must stay the same before it is printed, if that is not on a terminal.
const lasting = time.Second

// shownReason is why a service does not run as wanted, and what was last printed about that.
type shownReason struct {
	text, printed string
	since         time.Time
}

// screen shows how far services are, on standard error. On a terminal it replaces what it has shown before.
type screen struct {
	out           io.Writer
	quiet         bool
	width, height int // of the terminal, or 0

	drawn   int // lines on the terminal that are to be replaced
	last    []string
	printed time.Time
	reasons map[string]shownReason // by the name of the service
}

func newScreen(env *command.Env) *screen {
	d := &screen{out: env.Streams.Err, quiet: env.Quiet(), printed: time.Now(), reasons: map[string]shownReason{}}
	d.width, d.height = env.Streams.ErrSize(env.Lookup)
	return d
}

// show shows the services. last says that nothing more will change.
func (d *screen) show(now time.Time, services []*service, nodes map[string]*api.Node, last bool) {
	leaves := slices.ContainsFunc(services, func(s *service) bool { return s.leaves != nil })
	services = slices.DeleteFunc(slices.Clone(services), func(s *service) bool { return s.now == nil }) // those that were removed
	switch {
	case d.quiet:
	case leaves && d.height > 0:
		d.redraw(leaving(services, nodes))
	case leaves:
		d.rarely(now, leaving(services, nodes), last)
	case d.height > 0 && len(services) == 1:
		d.redraw(d.tasks(services[0], nodes, last))
	case d.height > 0:
		var lines []string
		for _, s := range services {
			lines = append(lines, s.summary(nodes))
		}
		d.redraw(lines)
	default:
		var lines []string
		for _, s := range services {
			lines = append(lines, fmt.Sprintf("%s: %s", s.name, s.progress(nodes)))
			if !last { // an error has the reasons
				d.explain(now, s.name, s.reason(nodes))
			}
		}
		d.rarely(now, lines, last)
	}
}

// explain prints the reason of a service once it has lasted for a moment, unless it was the last one to be printed. A task passes through
// several states within a second, and a log needs none of those.
func (d *screen) explain(now time.Time, name, reason string) {
	r := d.reasons[name]
	if reason != r.text {
		r.text, r.since = reason, now
	}
	if reason != "" && reason != r.printed && now.Sub(r.since) >= lasting {
		r.printed = reason
		d.print([]string{name + ": " + reason})
	}
	d.reasons[name] = r
}

// pause returns the longest time until the next call of show.
func (d *screen) pause() time.Duration {
	for _, r := range d.reasons {
		if r.text != "" && r.text != r.printed {
			return lasting
		}
	}
	return rarely
}

// rarely prints the lines if they have changed, and not too soon after the last time.
func (d *screen) rarely(now time.Time, lines []string, last bool) {
	if !slices.Equal(lines, d.last) && (last || now.Sub(d.printed) >= rarely) {
		d.last, d.printed = lines, now
		d.print(lines)
	}
}

// tasks returns the lines for a single service: how far it is, and one for each task, if they fit.
func (d *screen) tasks(s *service, nodes map[string]*api.Node, last bool) []string {
	if s.isScheduled() {
		return []string{s.progress(nodes)}
	}
	all := s.count(nodes)
	lines := []string{"overall progress: " + s.progress(nodes)}
	if turn := progress.AwaitsTurn(s.now, s.sorted()); turn != "" {
		lines = append(lines, turn)
	}
	if tasks := s.lines(nodes); len(tasks) < d.height-2 {
		lines = append(lines, tasks...)
	}
	if all.Reached() && !last {
		lines = append(lines, fmt.Sprintf("verify: the tasks must stay up for %v", progress.Monitor(s.now)))
	}
	return lines
}

// redraw replaces the lines on the terminal. It breaks those that are too long, and leaves out those for which there is no room.
func (d *screen) redraw(lines []string) {
	var rows []string
	for _, line := range lines {
		wrapped := cli.Wrap(cli.Clean(cli.ForPeople(line, time.Now())), "", "  ", d.width-1)
		for row := range strings.Lines(wrapped) {
			rows = append(rows, cli.Cut(strings.TrimSuffix(row, "\n"), max(d.width-1, 1))) // a word may be longer than a row
		}
	}
	rows = rows[:min(len(rows), max(d.height-1, 1))]

	if d.drawn > 0 {
		d.write(fmt.Sprintf("\x1b[%dA\x1b[J", d.drawn)) // up, and erase to the end
	}
	d.print(rows)
	d.drawn = len(rows)
}

// note prints a message above what is shown next.
func (d *screen) note(text string) {
	if d.height > 0 {
		text = cli.ForPeople(text, time.Now())
	}
	d.drawn = 0
	d.print([]string{text})
}

func (d *screen) print(lines []string) {
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(cli.Clean(line) + "\n")
	}
	d.write(b.String())
}

func (d *screen) write(text string) {
	io.WriteString(d.out, text) //nolint:errcheck // there is nowhere to report that standard error cannot be written
}
