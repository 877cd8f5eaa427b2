// Package gallery shows what every command of ctl prints, and checks the laws that all output follows.
//
// Two stories use all commands. One plays on a small site with simulated engines, where an update fails and a manager is lost. The other
// plays on three real managers. The files in testdata show both on a terminal of 80 columns. After a change to any output, write them
// anew, and read what has changed:
//
//	UPDATE_GALLERY=1 go test ./cmd/ctl/internal/testsupport/gallery
//
// Values that differ between runs, such as IDs, revisions and keys, are replaced in these files.
//
// The stories are also played at 120 columns, in a pipe, and with each value of -o. laws_test.go says what must hold there. A new command
// fails the test until a story uses it.
package gallery
