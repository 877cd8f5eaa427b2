// Command apibreaks fails if a report of apidiff has a break that the changelog does not name. scripts/check-api runs it.
//
//	apibreaks CHANGELOG <REPORT
//
// Each line has the import path of a package, and then a line of apidiff or the word "removed". The changelog names a break as
// `typed.Cache.List`, and a removed package by its import path.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path"
	"regexp"
	"strings"

	"holdfast/internal/testsupport/compat"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) != 2 {
		log.Fatal("usage: apibreaks CHANGELOG <REPORT")
	}
	report, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	if err := check(string(report), os.Args[1]); err != nil {
		log.Fatalf("%v\nsee docs/contribute/compatibility.md", err)
	}
}

func check(report, changelog string) error {
	var breaks []compat.Break
	for line := range strings.Lines(report) {
		line = strings.TrimSpace(line)
		name, err := nameOf(line)
		if err != nil {
			return err
		}
		if !raisesFormat(line) && !hasOnlyMoved(line) {
			breaks = append(breaks, compat.Break{Text: line, Name: name})
		}
	}

	unnamed, err := compat.Unnamed(changelog, breaks)
	for _, b := range unnamed {
		err = errors.Join(err, errors.New(b.String()))
	}
	return err
}

// nameOf returns the name of the break in a line of the report.
func nameOf(line string) (string, error) {
	pkg, change, _ := strings.Cut(line, " ")
	if change == "removed" {
		return pkg, nil
	}

	// For example: "(*Cache[T]).List: removed".
	match := regexp.MustCompile(`^((?:\[[^\]]*\]|[^\s,:\[])+)[,:]`).FindStringSubmatch(change)
	if match == nil {
		return "", fmt.Errorf("cannot read this line of apidiff's report: %q", line)
	}
	return path.Base(pkg) + "." + regexp.MustCompile(`\[.*\]|[(*)]`).ReplaceAllString(match[1], ""), nil
}

// raisesFormat reports whether a line is the rise of store.Format. That constant is the newest format that a build can read.
func raisesFormat(line string) bool {
	var from, to int
	_, err := fmt.Sscanf(line, "holdfast/manager/state/store Format: value changed from %d to %d", &from, &to)
	return err == nil && from < to
}

// hasOnlyMoved reports whether a change is that the package of a type has another directory. A program does not notice that unless it
// imports the package, and the removal of a package that the documentation imports is a break of its own.
func hasOnlyMoved(line string) bool {
	sides := regexp.MustCompile(`: changed from (.+) to (.+)$`).FindStringSubmatch(line)
	directories := regexp.MustCompile(`\bholdfast/(?:\w+/)*`)
	return sides != nil && directories.ReplaceAllString(sides[1], "") == directories.ReplaceAllString(sides[2], "")
}
