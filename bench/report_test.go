package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The manual is generated from the directory figures, so a new table must be able to replace the file of its name.
func TestTablesReplaceTheFigures(t *testing.T) {
	var r results
	for _, system := range []string{"holdfast", plainGRPC, withControllers, "etcd", "swarmkit", "bare", released} {
		r = append(r, measured{System: system, Work: "create", Clients: 1, Rate: 1})
	}
	out := t.TempDir()
	if err := r.report(options{out: out}); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"etcd.md", "grpc.md", "swarmkit.md", "bare.md", "release.md", "controllers.md", "services.md"} {
		for _, dir := range []string{out, "figures"} {
			if text, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !strings.Contains(string(text), " | 1 | ") {
				t.Errorf("%s in %s has no row for one client: %v\n%s", name, dir, err, text)
			}
		}
	}
}

func TestReportWithoutTheOtherSystems(t *testing.T) {
	r := results{
		{System: "holdfast", Work: "create", Clients: 1, Rate: 1},
		{System: released, Work: "create", Clients: 1, Rate: 1},
	}
	out := t.TempDir()
	if err := r.report(options{out: out}); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(out, "*"))
	if want := []string{filepath.Join(out, "figures.json"), filepath.Join(out, "release.md")}; err != nil || !slices.Equal(files, want) {
		t.Errorf("wrote %q, %v; want %q", files, err, want)
	}
}

func TestSpreadOf(t *testing.T) {
	for _, c := range []struct {
		values []float64
		want   spread
	}{
		{[]float64{3}, spread{3, 3, 3}},
		{[]float64{4, 2}, spread{3, 2, 4}},
		{[]float64{9, 1, 2}, spread{2, 1, 9}},
		{[]float64{9, 1, 2, 4}, spread{3, 1, 9}},
	} {
		if got := spreadOf(c.values); got != c.want {
			t.Errorf("%v: got %v, want %v", c.values, got, c.want)
		}
	}
}

func TestRatiosPairTheRounds(t *testing.T) {
	var r results
	for _, round := range [][2]float64{{100, 200}, {10, 30}, {1000, 1000}} {
		r = append(r, measured{System: "etcd", Rate: round[0]}, measured{System: "holdfast", Rate: round[1]})
	}
	got := r.ratios("etcd", "holdfast", key{}, func(m measured) float64 { return m.Rate })
	if want := (spread{2, 1, 3}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
}
