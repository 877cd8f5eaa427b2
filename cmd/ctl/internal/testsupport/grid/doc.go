// Package grid has only tests. They play short stories of an update, on the real commands and controllers with simulated engines.
//
//	go test ./cmd/ctl/internal/testsupport/grid                                             # the recorded sample
//	go test ./cmd/ctl/internal/testsupport/grid -v -stories two/update/crash/3s/label/back  # one story, with its timeline
//	go test ./cmd/ctl/internal/testsupport/grid -stories 'one,two/*/nowhere/45s/none/none'  # all that match
//	go test ./cmd/ctl/internal/testsupport/grid -v -random 1000 -seed 7                     # random stories
//	go test ./cmd/ctl/internal/testsupport/grid -timeout 0 -record                          # write the sample's outcomes
//
// # Stories
//
// The name of a story is SETTING/FIRST/PROGRAM/MOMENT/SECOND/RECOVERY. A stack with the services web and db has run versions 0 and 1 of
// web in that setting. The first change brings the program as version 2. The second action begins at the moment, while the first command
// may still be waiting. The recovery follows once all is quiet. These two may bring versions 3 and 4. A good file then brings version 5.
//
// # Judges
//
// The judges see only containers and exit codes:
//
//  1. A command that waits and exits with 0 has what it asked for running, and that has stayed up.
//  2. An automatic or plain rollback ends on a spec that had really served, and goes back no further than it must.
//  3. A good program arrives, and its command says so. No command hangs.
//  4. What was healthy stays up: other services, the slots that a failed update has not reached, and the data.
//  5. Deploying a good file always heals.
//
// A violation fails the test, unless an excuse or a known fault covers it. An excuse is what a stock swarm does with docker's commands, or
// a limit of Holdfast. Each cites the section of the manual that states it. The list of known faults only shrinks.
//
// # The sample
//
// testdata/outcomes.txt has stories in which every pair of values occurs, each with its exit codes and its containers. A change of behavior
// therefore shows in a diff. A story whose outcome depends on a race is judged, but has no outcome there.
//
// When you find a fault of updates, first add the value or the judge that shows it. Then add its story to regressions, and fix the fault.
package grid
