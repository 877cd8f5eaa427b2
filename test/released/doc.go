// Package released tests that the scripts which were written for a release keep their results.
//
// The scripts are those in cmd/ctl/testdata/manager at the release's commit. Each runs twice on a new cluster of one manager: with the ctl
// and managerd of the release, and with those of this tree. The script's own checks of prose are left out. After each command, the test
// compares these results of the two runs:
//
//   - The exit code.
//   - Output that is meant for programs: JSON, YAML, templates, names and IDs. JSON and YAML may have gained fields.
//   - The stored objects, with exactly the fields that the release knows.
//
// IDs, times and revisions are not compared. Neither are tasks, nor the status of nodes and of the cluster. The controllers are off until a
// script turns them on. From then on, only exit codes and specs are compared, because everything else depends on timing.
//
// Each allowed difference is in differences_test.go, with the words in which the manual describes it.
//
// make test-full runs the scripts of the last release, and make soak those of all releases that allow a rolling upgrade:
//
//	HOLDFAST_SOAK=1m go test -trimpath ./test/released
package released
