// Command parts runs the benchmarks of packages that the manual quotes, and prints their results as a Markdown table. make figures writes
// that to bench/figures/parts.md. Run it in the root of the repository.
package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"holdfast/internal/testsupport/figures"
)

func main() {
	table, err := measure(context.Background(), parts())
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
	fmt.Print(table) //nolint:forbidigo // this is a command
}

func measure(ctx context.Context, all []part) (figures.Table, error) {
	table := figures.Table{{"what is measured", "benchmark", "result"}}
	for _, p := range all {
		// One benchmark at a time, so that the heap of one does not slow down the next.
		args := []string{"test", "-vet=off", "-run", "^$", "-bench", p.pattern(), "./" + p.dir}
		cmd := exec.CommandContext(ctx, cmp.Or(os.Getenv("GO"), "go"), args...) //nolint:gosec // the arguments are those of the table
		output, err := cmd.CombinedOutput()
		if err != nil {
			return nil, fmt.Errorf("%s: %w\n%s", cmd, err, output)
		}
		for _, r := range p.rows {
			value, err := find(string(output), p.benchmark+"/"+r.name, r.unit)
			if err != nil {
				return nil, fmt.Errorf("%s: %w\n%s", cmd, err, output)
			}
			table.Add(r.what, fmt.Sprintf("`%s` in `%s`", p.benchmark, path.Base(p.dir)), format(value, r.unit))
		}
	}
	return table, nil
}

// pattern returns the argument of -bench that selects the rows of a part.
func (p part) pattern() string {
	var names []string
	for _, r := range p.rows {
		name := regexp.QuoteMeta("Benchmark" + p.benchmark + "/" + r.name)
		names = append(names, "^"+strings.ReplaceAll(name, "/", "$/^")+"$")
	}
	return strings.Join(names, "|")
}

// find returns one value of a benchmark from the output of go test.
func find(output, name, unit string) (float64, error) {
	// The name ends with the number of processors, unless that is 1.
	line := regexp.MustCompile(`(?m)^Benchmark` + regexp.QuoteMeta(name) + `(-\d+)?\s.*`).FindString(output)
	fields := strings.Fields(line)
	i := slices.Index(fields, unit)
	if i < 1 {
		return 0, fmt.Errorf("%s has reported no %s", name, unit)
	}
	return strconv.ParseFloat(fields[i-1], 64)
}

// format returns a time in milliseconds, a size in bytes, or a factor.
func format(value float64, unit string) string {
	switch {
	case unit == growth:
		return fmt.Sprintf("%.0f times as long", value)
	case strings.Contains(unit, "B/"):
		return figures.Grouped(int(value)) + " B"
	case unit == perCall:
		value /= 1e6
	}
	if value < 10 {
		return fmt.Sprintf("%.2g ms", value)
	}
	return figures.Grouped(int(value)) + " ms"
}
