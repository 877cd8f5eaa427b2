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

// summary is a table in a written page that quotes some rows of the tables in bench/figures.
type summary struct {
	page  string
	head  []string // identifies the table in the page
	parts []part
}

// part is the rows of a summary that come from one table.
type part struct {
	source  string
	columns []int // of the source, which follow the label; a cell with two figures fills two columns
	rows    []quoted
}

// quoted is a row of a summary: its label, which may have several cells, and how the row begins in the source.
type quoted struct{ label, begins string }

func summaries() []summary {
	return []summary{
		{"README.md", []string{"measurement", "compared with", "its figure", "Holdfast"}, []part{
			{"controllers", []int{2, 3}, []quoted{
				{"creates per second, one client | etcd", "typed create | 1 |"},
				{"creates per second, 64 clients | etcd", "typed create | 64 |"},
			}},
			{"etcd", []int{2, 3}, []quoted{
				{"linearizable reads per second, 64 goroutines | etcd", "typed get |"},
				{"events per second, 1,000 watchers | etcd", "events |"},
				{"puts per second, one client | etcd", "typed put | 1 |"},
				{"objects per second, in transactions of 100 | etcd", "transaction of resources |"},
			}},
			{"etcd", []int{7}, []quoted{{"MiB of memory for 100,000 objects | etcd", "100,000 stored |"}}},
			{"swarmkit", []int{2, 3}, []quoted{
				{"creates per second, one client | SwarmKit's store", "create | 1 |"},
				{"creates per second, 64 clients | SwarmKit's store", "create | 64 |"},
			}},
			{"swarm", []int{1, 2}, []quoted{
				{"seconds until a new service runs | Swarm", "create a service with one task,"},
				{"seconds to create 1,000 services, 16 clients | Swarm", "create 1,000 services"},
				{"seconds to update six tasks | Swarm", "rolling update"},
				{"seconds of downtime during a 5-second pull | Swarm", "time without a running task"},
			}},
			{"swarm-lists", []int{1, 2}, []quoted{{"seconds to list six tasks at an engine's socket | Swarm", "list a service's 6"}}},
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
	table := figures.Table{s.head}
	for _, p := range s.parts {
		if err := p.addTo(&table); err != nil {
			return nil, err
		}
	}
	return table, nil
}

func (p part) addTo(table *figures.Table) error {
	source, err := measured(p.source)
	if err != nil {
		return err
	}
	lines := strings.Split(source, "\n")
	for _, q := range p.rows {
		i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, "| "+q.begins) })
		if i < 0 {
			return fmt.Errorf("bench/figures/%s.md has no row that begins with %q", p.source, q.begins)
		}
		cells, row := cellsOf(lines[i]), strings.Split(q.label, " | ")
		for _, column := range p.columns {
			figure, _, _ := strings.Cut(cells[column], " (") // without the range
			if count, err := strconv.Atoi(figure); err == nil {
				figure = figures.Grouped(count)
			}
			row = append(row, strings.Split(figure, ", ")...)
		}
		table.Add(row...)
	}
	return nil
}
