package gallery

import (
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing/synctest"

	"holdfast/internal/cli"
	"holdfast/internal/cli/display"
)

// cellsOf splits a table into rows of cells, by the titles of their columns. It leaves out empty cells, and the lines below rows.
func cellsOf(table string) (titles []string, rows []map[string]string) {
	table, _, _ = strings.Cut(table, "\n\n") // volume ls goes on with the table of local-volume ls, which is checked by itself
	lines := strings.Split(strings.TrimSuffix(table, "\n"), "\n")
	columns := regexp.MustCompile(`\S+(?: \S+)*`).FindAllStringIndex(lines[0], -1)
	for _, c := range columns {
		titles = append(titles, lines[0][c[0]:c[1]])
	}

	for _, line := range lines[1:] {
		if strings.HasPrefix(line, " ") {
			continue
		}
		row, text := map[string]string{}, []rune(line)
		for i, c := range slices.Backward(columns) {
			start := min(c[0], len(text))
			if cell := strings.TrimSpace(string(text[start:])); cell != "" {
				row[titles[i]] = cell
			}
			text = text[:start]
		}
		rows = append(rows, row)
	}
	return titles, rows
}

func nameIn(row map[string]string) string {
	_, ofResource, _ := strings.Cut(row["RESOURCE"], "/")
	return row["NAME"] + row["HOSTNAME"] + ofResource
}

// checkList checks the laws of a command ls, given its results in all forms.
func (s *stage) checkList(results map[form]result) {
	s.t.Helper()
	line := results[pictured].line
	if line != results[pictured].path { // the laws add flags of their own
		return
	}

	for _, f := range []form{pictured, {width: 120}} {
		s.checkNames(results[f], results[inPipe])
	}
	for _, f := range []form{inPipe, {output: "wide"}, {width: 120}} {
		s.checkFilter(results[f])
	}
	for _, f := range []form{inPipe, pictured} {
		s.checkWatch(results[f])
	}
}

// checkNames: a terminal has all names of the pipe, uncut and sorted.
func (s *stage) checkNames(onTerminal, piped result) {
	s.t.Helper()
	namesIn := func(r result) (names []string) {
		_, rows := cellsOf(r.stdout)
		for _, row := range rows {
			names = append(names, nameIn(row))
		}
		return names
	}

	got, want := namesIn(onTerminal), namesIn(piped)
	slices.SortFunc(want, display.CompareNames)
	if !slices.Equal(got, want) {
		s.t.Errorf("ctl %s, %v: the names are %q, want %q", onTerminal.line, onTerminal.form, got, want)
	}
}

// checkFilter: a filter removes rows, and never changes one.
func (s *stage) checkFilter(whole result) {
	s.t.Helper()
	if whole.path == "member ls" || whole.path == "stack ls" { // they have no filter
		return
	}

	_, all := cellsOf(whole.stdout)
	for _, want := range all {
		filtered := s.run(whole.line+" -f name="+nameIn(want), whole.form)
		_, rows := cellsOf(filtered.stdout)

		// A terminal has a message beside its row if there is room, and otherwise below it.
		isWanted := func(row map[string]string) bool {
			if whole.form.width > 0 && want["MESSAGE"] == "" {
				delete(row, "MESSAGE")
			}
			return maps.Equal(row, want)
		}
		if !slices.ContainsFunc(rows, isWanted) {
			s.t.Errorf("ctl %s, %v: the row %q is missing:\n%s", filtered.line, filtered.form, want, filtered.screen)
		}
	}
}

// checkWatch: -w has the columns of the list.
func (s *stage) checkWatch(list result) {
	s.t.Helper()
	// The command is interrupted before any time passes, so that the story stays the same.
	ctx, interrupt := context.WithCancel(s.t.Context())
	done := make(chan result)
	go func() { done <- s.runUntil(ctx, list.line+" --watch", list.form) }()
	synctest.Wait()
	interrupt()
	watched := <-done

	want, _ := cellsOf(list.stdout)
	got, _ := cellsOf(watched.stdout)
	isMissing := func(title string) bool { return !slices.Contains(got, title) }
	if slices.ContainsFunc(want, isMissing) || watched.code != 0 {
		s.t.Errorf("ctl %s, %v: exit code %d and the columns %q, want %q", watched.line, watched.form, watched.code, got, want)
	}
}

// checkPrintedNames: a name that one command prints is accepted by the others.
func (s *stage) checkPrintedNames() {
	s.t.Helper()
	if s.form != pictured {
		return
	}

	column := func(line, title string, f form) (cells []string) {
		_, rows := cellsOf(s.run(line, f).stdout)
		for _, row := range rows {
			cells = append(cells, row[title])
		}
		if len(cells) == 0 || slices.Contains(cells, "") {
			s.t.Errorf("ctl %s: the column %s has %q", line, title, cells)
		}
		return slices.Compact(cells)
	}
	accept := func(names []string, lines ...string) {
		for _, name := range names {
			for _, line := range lines {
				r := s.run(strings.ReplaceAll(line, "%s", name), inPipe)
				if differs := r.code == cli.ExitDifferent && strings.Contains(line, " diff "); r.code != 0 && !differs {
					s.t.Errorf("ctl %s: exit code %d:\n%s", r.line, r.code, r.screen)
				}
			}
		}
	}

	const ps = "service ps -f desired-state=running blog monitoring_node-exporter"
	forTasks := []string{"task inspect %s", "task history %s", "task diff %s", "task top %s", "service logs %s"}
	accept(column(ps, "NAME", pictured), append(forTasks, "service top %s")...)
	accept(column(ps, "NAME", inPipe), forTasks...)
	accept(column(ps, "ID", form{width: 200}), forTasks...)
	accept(strings.Fields(strings.ReplaceAll(s.run("service logs blog", inPipe).stdout, "| listening on port 80", "")), "service logs %s")

	versions := column("service history blog", "VERSION", pictured)
	accept(versions[:len(versions)-1], // the last one is the current version
		"service diff --from %s blog", "service inspect --revision %s blog", "service rollback --dry-run --to %s blog")
	accept(column("node ls", "HOSTNAME", pictured), "node inspect %s", "node describe %s", "node ps %s", "node history %s")
	accept(column("service ls", "NAME", pictured), "service inspect %s", "service describe %s", "service why %s", "service ps %s")
	accept(column("release ls", "NAME", pictured), "release inspect %s")
}
