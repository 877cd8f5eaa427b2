package main

import "testing"

func TestResults(t *testing.T) {
	const output = "BenchmarkA/one_more-2 \t 1\t 999 ns/op\n" +
		"BenchmarkA/one-2 \t 5\t 1234567890 ns/op\t 14.69 growth\t 0.133 ms/100k\t 30304.5 B/watcher\n" +
		"BenchmarkA//x.y \t 5\t 6900000 ns/op\n"
	for _, c := range []struct{ name, unit, want string }{
		{"A/one", perCall, "1,234 ms"},
		{"A/one", growth, "15 times as long"},
		{"A/one", allPages, "0.13 ms"},
		{"A/one", "B/watcher", "30,304 B"},
		{"A//x.y", perCall, "6.9 ms"},
		{"A/one_more", growth, ""},
		{"A/renamed", perCall, ""},
	} {
		got := ""
		if value, err := find(output, c.name, c.unit); err == nil {
			got = format(value, c.unit)
		}
		if got != c.want {
			t.Errorf("%s in %s is %q, want %q", c.name, c.unit, got, c.want)
		}
	}
}
