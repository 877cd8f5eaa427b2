// Package manualtest tests the Markdown pages of the repository: their length, their links, and the pages that it generates.
//
// The written pages of the manual share one budget of words, which is in budgets_test.go. Generated pages and ADRs have none. Each relative
// link must lead to a file, and to a heading if it has an anchor. The README must link to every guide and every reference page.
//
// TestReference generates limits.md from the constants of the code, packages.md from the package comments, and benchmarks.md from
// bench/figures. The text around the generated parts is in the templates in testdata. It also updates the table of figures in the README.
//
// make lint runs the tests. To see the length of each page, run:
//
//	go test -run TestBudgets -v ./internal/testsupport/manualtest
package manualtest
