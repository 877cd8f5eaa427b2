package manualtest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/internal/testsupport/figures"
)

// summary is a table in a written page that quotes some rows of a table in bench/figures.
type summary struct {
	page, source string
	head         []string // identifies the table in the page
	columns      []int    // of the source, which follow the label
	rows         []quoted
}

// quoted is a row of a summary: its label, and how the row begins in the source.
type quoted struct{ label, begins string }

func summaries() []summary {
	const performance = "docs/reference/performance.md"
	return []summary{
		{"README.md", "swarm", []string{"seconds, with three engines", "Swarm", "Holdfast"}, []int{1, 2}, []quoted{
			{"create a service, and wait until it runs", "create a service with one task,"},
			{"create 1,000 services, 16 clients", "create 1,000 services"},
			{"update six tasks", "rolling update"},
			{"downtime during a 5-second pull", "time without a running task"},
		}},
		{"README.md", "etcd", []string{"per second, without controllers", "etcd", "Holdfast"}, []int{2, 3}, []quoted{
			{"linearizable reads, 64 clients", "get | 64 |"},
			{"events, 1,000 watchers", "events |"},
		}},
		{"README.md", "controllers", []string{"per second, with default settings", "etcd", "Holdfast"}, []int{2, 3}, []quoted{
			{"create your own objects, one client", "typed create | 1 |"},
			{"create your own objects, 64 clients", "typed create | 64 |"},
		}},
		{"README.md", "swarmkit", []string{"per second, without Holdfast's controllers", "SwarmKit's store", "Holdfast"}, []int{2, 3}, []quoted{
			{"creates, one client", "create | 1 |"},
			{"creates, 64 clients", "create | 64 |"},
		}},
		{performance, "swarm", []string{"measurement", "stock swarm", "Holdfast", "ratio"}, []int{1, 2, 3}, []quoted{
			{"create a service with one task, until the task runs", "create a service with one task,"},
			{"rolling update of 6 tasks", "rolling update"},
			{"downtime of one replica in an update with a 5-second pull", "time without a running task"},
			{"create 1,000 services from 16 clients", "create 1,000 services"},
			{"list 1,000 services, first call", "list 1,000 services, first call"},
			{"create 10,000 tasks, until all are pending", "create 10,000 tasks"},
			{"list 10,000 tasks, first call", "list 10,000 tasks, first call"},
			{"memory of the leader, in MiB", "resident memory"},
		}},
		{performance, "swarm-lists", []string{"at a manager engine's socket", "stock swarm", "Holdfast", "ratio"}, []int{1, 2, 3}, []quoted{
			{"list 1,000 services", "list 1,000"},
			{"list 10,000 tasks", "list 10,000"},
			{"list one service's tasks", "list a service's"},
		}},
		{performance, "etcd", []string{"workload", "clients", "etcd, per second", "Holdfast, per second", "ratio"}, []int{1, 2, 3, 4}, []quoted{
			{"create an object of 512 bytes", "create | 1 |"},
			{"create an object of 512 bytes", "create | 64 |"},
			{"create, from one program whose client batches writes", "together | 256 |"},
			{"objects written in transactions of 100", "transaction |"},
			{"linearizable read of one object", "get |"},
			{"objects listed and decoded, 10,000 at a time", "list |"},
			{"events received by watchers", "events |"},
			{"hand-overs of a lock", "lock hand-over | 100 |"},
		}},
	}
}

// checkSummaries compares the tables of the summaries with bench/figures, or updates them.
func checkSummaries(t *testing.T) {
	t.Helper()
	for _, s := range summaries() {
		file := filepath.Join(root, s.page)
		page, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		table, err := s.table()
		if err != nil {
			t.Fatal(err)
		}
		old := regexp.MustCompile(`(?m)^\| ` + regexp.QuoteMeta(strings.Join(s.head, " | ")) + ` \|\n(\|.*\n)+`)
		if !old.Match(page) {
			t.Fatalf("%s has no table with the columns %q", s.page, s.head)
		}
		CheckText(t, old.ReplaceAllLiteralString(string(page), table.String()), file)
	}
}

func (s summary) table() (figures.Table, error) {
	source, err := measured(s.source)
	if err != nil {
		return nil, err
	}
	table, lines := figures.Table{s.head}, strings.Split(source, "\n")
	for _, q := range s.rows {
		i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "| "+q.begins) })
		if i < 0 {
			return nil, fmt.Errorf("bench/figures/%s.md has no row that begins with %q", s.source, q.begins)
		}
		cells, row := strings.Split(strings.Trim(lines[i], "| "), " | "), []string{q.label}
		for _, column := range s.columns {
			figure, _, _ := strings.Cut(cells[column], " (") // without the range
			if count, err := strconv.Atoi(figure); err == nil {
				figure = figures.Grouped(count)
			}
			row = append(row, figure)
		}
		table.Add(row...)
	}
	return table, nil
}
