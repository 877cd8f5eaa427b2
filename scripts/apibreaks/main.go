// Command apibreaks fails if a report of apidiff has a break that the changelog does not name. scripts/check-api runs it.
//
//	apidiff -m -incompatible OLD NEW | apibreaks CHANGELOG MODULE PACKAGE...
//
// Only breaks in the given packages count. The changelog names them as `typed.Cache.List`, and a removed package by its import path.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"holdfast/internal/testsupport/compat"
)

func main() {
	log.SetFlags(0)
	if len(os.Args) < 4 {
		log.Fatal("usage: apibreaks CHANGELOG MODULE PACKAGE... <REPORT")
	}
	report, err := io.ReadAll(os.Stdin)
	if err != nil {
		log.Fatal(err)
	}
	if err := check(string(report), os.Args[1], os.Args[2], os.Args[3:]); err != nil {
		log.Fatalf("%v\nsee docs/contribute/compatibility.md", err)
	}
}

func check(report, changelog, module string, packages []string) error {
	var breaks []compat.Break
	for line := range strings.Lines(report) {
		line = strings.TrimSpace(line)
		pkg, name, err := parse(line, module)
		if err != nil {
			return err
		}
		if slices.Contains(packages, pkg) && !raisesFormat(line) {
			breaks = append(breaks, compat.Break{Text: line, Name: name})
		}
	}

	unnamed, err := compat.Unnamed(changelog, breaks)
	for _, b := range unnamed {
		err = errors.Join(err, errors.New(b.String()))
	}
	return err
}

// parse returns the import path of the package that a line of the report is about, and the name of the break.
func parse(line, module string) (pkg, name string, err error) {
	if match := regexp.MustCompile(`^- package (\S+): removed$`).FindStringSubmatch(line); match != nil {
		return match[1], match[1], nil
	}

	// For example: "- ./client/typed.(*Cache[T]).List: removed". The packages of other modules have their whole path.
	match := regexp.MustCompile(`^- (\./)?((?:[^\s(\[]*/)?[\w-]+)\.((?:\[[^\]]*\]|[^\s,:\[])+)[,:]`).FindStringSubmatch(line)
	if match == nil {
		return "", "", fmt.Errorf("cannot read this line of apidiff's report: %q", line)
	}
	pkg = match[2]
	if isInModule := match[1] != ""; isInModule {
		pkg = path.Join(module, pkg)
	}
	return pkg, path.Base(pkg) + "." + regexp.MustCompile(`\[.*\]|[(*)]`).ReplaceAllString(match[3], ""), nil
}

// raisesFormat reports whether a line is the rise of store.Format. That constant is the newest format that a build can read.
func raisesFormat(line string) bool {
	var from, to int
	_, err := fmt.Sscanf(line, "- ./manager/state/store.Format: value changed from %d to %d", &from, &to)
	return err == nil && from < to
}
