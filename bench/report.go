package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// key identifies what the two systems are compared by.
type key struct {
	work    string
	clients int
}

// spread is the median and the range of several rounds.
type spread struct{ median, low, high float64 }

func spreadOf(values []float64) spread {
	slices.Sort(values)
	n := len(values)
	return spread{(values[(n-1)/2] + values[n/2]) / 2, values[0], values[n-1]}
}

// of returns the figures of one system and work, in the order of the rounds.
func (r results) of(system string, k key, value func(measured) float64) []float64 {
	var all []float64
	for _, m := range r {
		if m.System == system && m.Work == k.work && m.Clients == k.clients {
			all = append(all, value(m))
		}
	}
	return all
}

func (r results) keys() []key {
	var all []key
	for _, m := range r {
		if k := (key{m.Work, m.Clients}); !slices.Contains(all, k) {
			all = append(all, k)
		}
	}
	return all
}

// table is one comparison in Markdown. Its name is that of its file, as in the directory figures.
type table struct{ name, text string }

// tables returns a table for each system that Holdfast was compared with.
func (r results) tables() (all []table) {
	for _, c := range []struct{ name, other, own string }{
		{"etcd", "etcd", "holdfast"},
		{"grpc", "etcd", plainGRPC},
		{"swarmkit", "swarmkit", plainGRPC},
		{"bare", "bare", plainGRPC},
		{"release", released, "holdfast"},
		{"controllers", "etcd", withControllers},
		{"services", "swarmkit", withControllers},
	} {
		if !r.has(c.other) || !r.has(c.own) {
			continue
		}
		var b strings.Builder
		if r[0].Strain != nil {
			c.name = "strain"
			r.compareStrain(&b, c.other)
		} else {
			r.compare(&b, c.other, c.own)
		}
		all = append(all, table{c.name, b.String()})
	}
	return all
}

func (r results) has(system string) bool {
	return slices.ContainsFunc(r, func(m measured) bool { return m.System == system })
}

// report prints the comparisons, and writes them to the directory that the options name.
func (r results) report(o options) error {
	files := map[string]string{}
	for _, t := range r.tables() {
		fmt.Printf("\n%s:\n\n%s", t.name, t.text)
		files[t.name+".md"] = t.text
	}
	if o.out == "" {
		return nil
	}
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	files["figures.json"] = string(data) + "\n"
	// The plots compare creates in three systems. A run that measures SwarmKit has measured them in the other two as well.
	if r.has("swarmkit") {
		files["throughput.svg"] = r.plot("Creates per second", func(m measured) float64 { return m.Rate })
		files["latency.svg"] = r.plot("Median time of a create, in ms", func(m measured) float64 { return m.P50 })
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(o.out, name), []byte(text), 0o644); err != nil { //nolint:gosec // for everybody
			return err
		}
	}
	return nil
}

// compare writes a table of what another system does, too.
func (r results) compare(b *strings.Builder, other, own string) {
	fmt.Fprintf(b, "| workload | clients | %s, per second | Holdfast, per second | throughput ratio (range) "+
		"| CPU seconds per 100,000: %[1]s, Holdfast | CPU ratio | MiB per member: %[1]s, Holdfast |\n", other)
	b.WriteString("|---|---:|---:|---:|---:|---:|---:|---:|\n")
	for _, k := range r.keys() {
		rate := func(m measured) float64 { return m.Rate }
		if len(r.of(other, k, rate)) == 0 || len(r.of(own, k, rate)) == 0 {
			continue
		}
		values := func(system string, value func(measured) float64) spread { return spreadOf(r.of(system, k, value)) }
		cpu := func(m measured) float64 { return m.CPU }
		memory := func(m measured) float64 { return m.Memory }
		a, h := values(other, rate), values(own, rate)
		ac, hc := values(other, cpu), values(own, cpu)
		cpuRatio := ""
		if ac.median > 0 {
			cpuRatio = fmt.Sprintf("%.2f", hc.median/ac.median)
		}

		fmt.Fprintf(b, "| %s | %s | %s | %s | %s | %s | %s | %s |\n",
			k.work, strings.TrimPrefix(fmt.Sprint(k.clients), "0"), short(a.median), short(h.median), r.ratios(other, own, k, rate),
			pair(1, ac, hc), cpuRatio, pair(0, values(other, memory), values(own, memory)))
	}
}

// pair formats the medians of both systems. It is empty for what a work does not measure.
func pair(decimals int, other, own spread) string {
	if other.median == 0 && own.median == 0 {
		return ""
	}
	return fmt.Sprintf("%.*f, %.*f", decimals, other.median, decimals, own.median)
}

// ratios divides each round's figure of one system by the other's of the same round, in which the machine was about as fast for both.
func (r results) ratios(other, own string, k key, value func(measured) float64) spread {
	theirs, ratios := r.of(other, k, value), r.of(own, k, value)
	for i := range ratios {
		ratios[i] /= theirs[i]
	}
	return spreadOf(ratios)
}

// String returns the median with the range.
func (s spread) String() string {
	return fmt.Sprintf("**%.2f** (%.2f–%.2f)", s.median, s.low, s.high)
}

// short formats a figure, with decimals only if it is small.
func short(figure float64) string {
	if figure < 10 {
		return fmt.Sprintf("%.2f", figure)
	}
	return fmt.Sprintf("%.0f", figure)
}
