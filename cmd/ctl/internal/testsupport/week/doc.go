// Package week has only tests. They simulate an operator's week: random commands of ctl and calls of Docker's API, between lost nodes,
// elections and outages. The commands, the manager's services and its controllers are real. The engines, the clock and Raft are not.
//
//	go test ./cmd/ctl/internal/testsupport/week                                   # a few seeds
//	HOLDFAST_WEEK=0-1999 go test -timeout 0 ./cmd/ctl/internal/testsupport/week   # a range of seeds, or one
//	HOLDFAST_WEEK=7 go test -run TestLaws ./cmd/ctl/internal/testsupport/week     # only the laws
//
// A seed draws a setting (a service, a stack or a scheduled job) and some steps. One kind of step runs a command that the product has just
// printed as advice. A failure is shrunk to the fewest steps that still fail, and printed with the commands and their output.
//
// The model knows only what a user can see: the commands, their output, and the containers of the engines. It checks these rules:
//
//   - An image that was never promoted runs in no more slots than its canaries, unless the user has named it with --to.
//   - A command that exits with 0 has done what it said, once the cluster has settled.
//   - Only scaling, a deployment, a rollback to a numbered version and the rollback of a stack change the number of replicas. So does
//     Docker's rollback, and the automatic rollback of an update that has changed them, as in Swarm. Any other rollback changes them
//     only if it changes nothing else. The rollback after --atomic returns only to a number that a failed release has replaced.
//   - Neither scaling nor the automatic rollback of an update brings back an image that had been replaced in all slots.
//   - An update whose containers crash at once does not complete, even if the managers are away. In a stack, its release fails.
//   - After scaling to zero, a script can copy the data: ctl has waited for the containers, and docker sees nothing that ends its wait.
//   - No container of a stopped service runs, and no schedule. A stop and a start make no version and no release, and end no other rule.
//   - An image starts only after its migration has completed, unless the user has rolled it out by hand.
//   - A database finds the volume and the node that it has written to last, unless the user has named a release with --to.
//   - A run of a job is repeated or stopped only where docs/reference/orchestration.md says so.
//   - ls, why, history, the web UI and the metrics agree with each other and with the engines.
//
// TestLaws has a second judge, which compares the whole specs of all services and knows nothing of how a rollback works. A seed draws a
// stack, a history of releases and of edits by hand, and one or several failed releases in a row. The edits cover the fields of a spec, and
// come from a Compose file, from ctl or through Docker's API. Between two steps, a third of the clusters lose the verdicts and the
// records that migrated data lacks.
// The seed modulo 6, plus 1, is the law that it checks. Every seed also checks the last law.
//
//  1. If a stack was running and fully rolled out, a failed release and its rollback leave it as it was. The exception is a mount that
//     an earlier one of several failed releases has changed: it may stay if the service has run with it.
//  2. An edit through ctl and the same edit through Docker's API leave the same specs after a later failed release.
//  3. Stopping a service and starting it again changes no later result.
//  4. A rollback after an automatic rollback changes nothing.
//  5. A dry run says what the real run does.
//  6. A spec that waits for a job starts only after a run of that job has completed.
//
// Each mutant is a fault that the product once had, with a script of steps that shows it.
//
// Goroutines race as they do in a manager, so a seed may fail in only some of its runs.
//
// CI runs a few seeds, make soak runs 2,000, and make mutants runs the mutants.
package week
