package manualtest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// comparison is a quantity in a table of bench/figures that compares Holdfast with something else.
type comparison struct {
	with, quantity string
	source         string
	column         int
	moreIsBetter   bool
	only           []string // how the rows that count begin; nil for all
}

func comparisons() []comparison {
	const rate, memory = 4, 7
	sameObjects := []string{"100,000 stored", "10 s later", "150,000 puts"}
	return []comparison{
		{with: "Swarm", quantity: "time or memory", source: "swarm", column: 3},
		{with: "Swarm", quantity: "time at a manager engine's socket", source: "swarm-lists", column: 3},
		{with: "SwarmKit's store", quantity: "rate", source: "swarmkit", column: rate, moreIsBetter: true},
		{with: "etcd", quantity: "rate", source: "etcd", column: rate, moreIsBetter: true},
		{with: "etcd", quantity: "rate with controllers", source: "controllers", column: rate, moreIsBetter: true},
		{with: "etcd", quantity: "rate of plain gRPC calls", source: "grpc", column: rate, moreIsBetter: true},
		{with: "etcd", quantity: "memory for the same objects", source: "etcd", column: memory, only: sameObjects},
		{with: "etcd", quantity: "99th percentile of writes beside a disturbance", source: "strain", column: 2},
		{with: "etcd", quantity: "longest gap between those writes", source: "strain", column: 4},
		{with: "`docker`", quantity: "time of `exec`", source: "exec", column: 1, only: []string{"time "}},
		{with: "`docker`", quantity: "rate of `cp`", source: "exec", column: 1, moreIsBetter: true, only: []string{"rate "}},
		{with: "`tar`", quantity: "rate of `cp` out", source: "copies", column: 1, moreIsBetter: true},
		{with: "`tar`", quantity: "rate of `cp` in", source: "copies", column: 2, moreIsBetter: true},
		{with: "`tar`", quantity: "rate of `volume save`", source: "copies", column: 3, moreIsBetter: true},
		{with: "`tar`", quantity: "rate of `volume load`", source: "copies", column: 4, moreIsBetter: true},
		{with: "`tar`", quantity: "rate of `service move`", source: "copies", column: 5, moreIsBetter: true},
	}
}

// behind returns a table with every row of the comparisons in which Holdfast is the worse one.
func behind() (string, error) {
	lines := []string{"| compared with | quantity | where Holdfast is behind, and its ratio |", "|---|---|---|"}
	for _, c := range comparisons() {
		table, err := measured(c.source)
		if err != nil {
			return "", err
		}
		rows, err := c.behindIn(table)
		if err != nil {
			return "", fmt.Errorf("bench/figures/%s.md: %w", c.source, err)
		}
		if len(rows) > 0 {
			lines = append(lines, fmt.Sprintf("| %s | %s | %s |", c.with, c.quantity, strings.Join(rows, "; ")))
		}
	}
	return strings.Join(lines, "\n"), nil
}

func (c comparison) behindIn(table string) (rows []string, _ error) {
	const head = 2 // lines
	lines := strings.Split(table, "\n")
	namesClients := cellsOf(lines[0])[1] == "clients" && c.only == nil

	for _, line := range lines[head:] {
		cells := cellsOf(line)
		if c.only != nil && !slices.ContainsFunc(c.only, func(begins string) bool { return strings.HasPrefix(cells[0], begins) }) {
			continue
		}
		ratio, err := ratioIn(cells[c.column])
		if err != nil {
			return nil, fmt.Errorf("row %q: %w", cells[0], err)
		}
		if ratio == 1 || (ratio > 1) == c.moreIsBetter {
			continue
		}

		label := cells[0]
		if namesClients && cells[1] == "1" {
			label += ", one client"
		} else if namesClients && cells[1] != "" {
			label += ", " + cells[1] + " clients"
		}
		rows = append(rows, fmt.Sprintf("%s: **%.2f**", label, ratio))
	}
	return rows, nil
}

func cellsOf(line string) []string {
	return strings.Split(strings.TrimSuffix(strings.TrimPrefix(line, "| "), " |"), " | ")
}

// ratioIn reads a cell that begins with a ratio, or that has the other system's figure and then Holdfast's.
func ratioIn(cell string) (float64, error) {
	var other, own float64
	if _, err := fmt.Sscanf(cell, "%g, %g", &other, &own); err == nil {
		return own / other, nil
	}
	first, _, _ := strings.Cut(cell, " ")
	return strconv.ParseFloat(strings.Trim(first, "*"), 64)
}

func TestBehindIn(t *testing.T) {
	const table = "| workload | clients | ratio | MiB |\n|---|---|---|---|\n" +
		"| put | 1 | **0.90** (0.5–1.2) | 50, 75 |\n| put | 64 | **1.30** (0.9–1.4) | 50, 40 |\n| restart |  | **1.00** | 50, 50 |"
	for want, c := range map[string]comparison{
		"put, one client: **0.90**": {column: 2, moreIsBetter: true},
		"put, 64 clients: **1.30**": {column: 2},
		"put: **1.50**":             {column: 3, only: []string{"put"}},
	} {
		if rows, err := c.behindIn(table); err != nil || !slices.Equal(rows, []string{want}) {
			t.Errorf("got %q, %v; want %q", rows, err, want)
		}
	}
}
