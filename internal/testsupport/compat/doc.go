// Package compat lets tests check that the interfaces of the last release keep working, and that the data of every release opens.
//
// A test describes an interface with one line for each promise, and Check fails if a released line is missing, unless the
// changelog names that break:
//
//	compat.Check(t, "ctl", compat.Commands(root))
//
// Fixtures returns the data that releases have stored. See docs/contribute/compatibility.md.
//
// # Baselines
//
// The baselines are in testdata/interfaces. Each lists an interface of the last release, and is checked by the package in parentheses.
//
//   - ctl.txt, managerd.txt (cmd/ctl, cmd/managerd): Commands and their aliases, and the name, shorthand, type and default of each flag.
//   - ctl-output.txt (cmd/ctl): The top-level fields that common commands print with -o json or --format json.
//   - ctl-json.txt (cmd/ctl): The tags and field types of the JSON structs that ctl defines.
//   - proto.txt (internal/wire/descriptors): RPC signatures, enum values, and the name, number, type and JSON name of each field.
//   - rpcs.txt (manager): The RPCs that each listener serves.
//   - docker-routes.txt (internal/manager/docker/dockerapi): The routes and versions of Docker's API.
//   - http-routes.txt (internal/manager/handlers/httpapi): The routes of the HTTP API, and the parameters in their queries.
//   - metrics.txt (internal/manager/member/metrics): The name, type and label names of each metric, and the paths /metrics,
//     /livez and /readyz.
//
// Go names have no baseline. scripts/check-api compares them with the commit of the last release.
//
// # Fixtures
//
// The directory testdata/stored/RELEASE/ contains the fixtures that the binaries of that release wrote. Each fixture has a history,
// releases of stacks, and versions of existing and removed objects. Together, the fixtures contain every kind of object. They use only
// loopback addresses, and their keys were generated only for the fixtures.
//
//   - plain (every release): A state directory with a Raft snapshot, and log entries after the snapshot. The test rolls back a stack, and
//     restores a removed service.
//   - locked (every release): A state directory like plain with autolock, and its unlock key. The test unlocks the manager, rolls back a
//     stack, and restores a removed service.
//   - backup (every release): A backup, and the private key that decrypts it. The test restores the backup, rolls back a stack, and
//     restores a removed service.
//   - restored (0.5.0 and later): A state directory after managerd restore, with a node that has not connected since, and with resources
//     whose remaining time to live is recorded. The test rolls back a stack, and restores a removed service.
//   - running (0.3.0 and later): A cluster with a manager engine, running tasks, slots in several states, and a revoked certificate. The
//     test rolls back a stack, and restores a removed service. It checks that no task changes, and that the certificate is refused.
//   - eventful (0.4.0 and later): A cluster with held, stalled and failed updates, slots that have left their data, and cluster volumes.
//     The test rolls back a stack, and restores a removed service.
//   - taken-over (0.3.0 and later): A real swarm with running tasks, after managerd take-over. The test rolls back a stack, and restores a
//     removed service. It checks that no task changes.
//   - local-follower (0.3.0 and later): The state directory of a manager that follows a swarm, on the machine of a swarm manager. The test
//     imports the swarm's next change.
//   - remote-follower (0.3.0 and later): The state directory of such a manager on another machine, which reads the swarm with a manager
//     certificate. The test imports the swarm's next change.
//   - follower (0.2.0): The state directory of such a manager in 0.2.0, which joined the Docker swarm with a vote. The test imports the
//     swarm's next change.
//   - staggered (0.2.0): The state directories of three managers whose engine runs tasks. One was stopped so early that it needs a
//     snapshot, one was killed, and the leader has a write that it could not commit. The test starts them together. It checks that they
//     reach the newest format with equal states, that they know the earlier requests, and that no task changes.
//   - held (0.8.0): A cluster with running tasks that 0.3.0 created and held at format 2, and that 0.8.0 has written to since. The test
//     checks that the format stays until it releases the hold, and that no task changes. It then writes as it does for plain.
//   - passphrase-backup (0.2.0 and 0.8.0): A backup, and the file with its passphrase. The test is that of backup.
//   - marked-passphrase-backup (0.2.0): Such a backup, whose passphrase file begins with a byte order mark.
//
// The script scripts/fixtures/write-earlier.sh wrote the last four, and the fixtures of 0.1.0. Release 0.1.0 has plain, locked and backup.
// The expected contents of all these were read with the code of 0.8.0. The script write.sh wrote the other fixtures.
//
// Each fixture consists of two files. NAME.tar.gz contains the stored data. NAME.json.gz contains the values that the release's own
// binaries read from that data, including the data of secrets. The tests in manager check that the current code reads the same values. They
// ignore fields that were added after the release. The checksums in SHA256SUMS make the tests fail if a file is damaged or missing.
//
// The tests set the manager's clock to the time at which the fixture was written, so the fixtures do not expire. One test starts plain with
// the clock set ten years later, when its certificate has expired.
//
// # What these checks leave out
//
// The checks do not cover:
//
//   - Behavior, such as positional arguments, exit codes, environment variables, and defaults that are computed after the flags are parsed.
//     The tests of the manual run its examples.
//   - The tables and messages that commands print, the logs, and the audit log.
//   - The bodies and query parameters of Docker's API. Other tests compare them with recordings of a stock Docker swarm.
//   - The label values and histogram buckets of metrics, and most go_ and process_ metrics.
//   - The Go packages that no guide or example imports, except those of contrib.
//   - The fields and methods of the types of those packages, even if an exported name refers to such a type.
//   - The state directories of clusters with several managers.
//   - Backups that are encrypted with a passphrase.
//   - The data that the drivers in contrib store.
package compat
