// Package engines lets stock Docker Engines work for a cluster of real managers. Its tests start the engines themselves, each in a
// network of its own, with iptables. They need root. HOLDFAST_DOCKERD names another engine than dockerd, such as dockerd-20.10.
// HOLDFAST_ENGINE_DIR names a directory from which dockerd and its helpers are taken.
//
// To save processor time, the programs run with GOMAXPROCS=1, and the engines write no iptables rules unless the kernel has IPVS. make soak
// and the benchmarks use the default settings.
//
// Neither Debian nor conda-forge has the dockerd of Engine 29. Build ./cmd/dockerd and ./cmd/docker-proxy in a checkout of moby/moby, with
// the build tags no_libnftables and exclude_graphdriver_btrfs. That engine needs containerd 2, which is in Debian sid, and runc 1.4, which
// is in conda-forge. make test-engine runs only the short tests, which start no relay. To run all, set HOLDFAST_ENGINE_DIR for go test.
//
// # Scenarios
//
//   - A task finds the data of its cluster volume after a drain and after a lost node, and through a takeover and a hand-back.
//   - A stack runs while one engine is killed, another is drained, and the leader is lost.
//   - Exec, cp, top and stats run on engines 20.10 and 28, with ctl and docker, and in a real terminal. The tests end streams by revoking a
//     certificate, and by killing a manager and an engine. They also check that no relay remains.
//   - Local volumes with awkward files are saved, loaded and moved, and compared on the nodes' disks. ctl, the manager and either engine
//     are killed at each step of a move; CI kills them during the copy.
//   - Images are pruned on engine 20.10, and with both image stores of engine 28. Those of services, rollbacks and containers stay, and so
//     does one that is deployed while ctl asks for confirmation.
//   - Exec delivers all output to a reader that pauses, and the reader does not hide a crash. One-off commands get their input and a
//     terminal. They outlast a restart of the manager without an input, and are stopped with one.
//   - ctl and the web UI find a lack of memory and a failed health check. Chromium presses each button of the web UI.
//   - A manager that follows a Docker swarm is killed, and so is the swarm's leader. The test compares the recorded state with what
//     docker shows. It then starts the swarm again from a backup.
//   - Holdfast takes over swarms and hands them back while writes and requests continue. make soak adds killed processes, five managers,
//     plugins, a firewall, hand-backs without a running manager, and traffic through the ingress network.
//
// CI runs the main scenario of each feature. Long variations call testcluster.OnlyIfWide, and run in make soak.
//
// The tests that use a browser have the build constraint !smoke, so that make test need not compile its library.
//
// The plugins are those of test/plugins. No cloud driver is tested.
//
// # Real traffic
//
// TestTraffic sends TCP and UDP traffic through the ingress network on each engine, through a virtual IP, and
// through an encrypted network. It counts the requests while the ports change. TestTrafficThroughChanges runs in make soak, and counts
// requests during updates, rollbacks and a node drain.
//
// Both tests run directly on the host if the kernel modules ip_vs and esp4 are loaded. Otherwise, they restart themselves through
// scripts/vm, in an emulated machine that has Debian's kernel and no network card. The clock of the emulated machine advances with the
// number of executed instructions, not with real time. Load on the host therefore causes no timeouts in that machine. CI leaves the
// emulated machine to make soak.
//
// # Settings
//
// TestSettings has a table with a row for each field of the specs of services and networks, and TestEveryFieldHasARow fails if one is
// missing. A row creates a service with one value, changes it to another, and looks for the effect in the containers, in DNS or in the
// placement. A field without an effect must cause a warning or an error. If this machine cannot show an effect, the row logs why.
//
// CI runs the groups of rows that have needed a fix or a warning, and make soak runs all. To run one group:
//
//	HOLDFAST_SOAK=1m go test ./test/engines -run 'TestSettings/mounts$' -v
//
// # Operator sequences
//
// TestSequences generates a random sequence of operator actions from a seed. It uses three real engines, on hosts that have two networks
// each. make soak runs two short sequences, and 20 sequences of 10 steps. To run one of the long sequences:
//
//	HOLDFAST_SOAK=1m go test ./test/engines -run 'TestLongSequences/seed=7$' -v
//
// A step is one of these actions:
//
//   - Follow the swarm, restore it, take it over, or hand it back.
//   - Add or lose a manager, or promote or demote an engine.
//   - Cut a network link.
//   - Set the clocks of one or all managers forward or back, through the file STATE-DIR.clock.
//   - Interrupt a command, or decline its confirmation.
//   - Start a manager from an old state directory.
//
// After each step, the test checks that no container has changed, except those that the step was meant to change. Docker's managers and
// Holdfast's must never both accept writes. Whenever no fault is active, the test checks the managers that currently accept writes. They
// must be able to update and scale a service, replace a killed container, and find a secret by its name.
//
// # The comparison of API responses
//
// TestAnswersBesideStockSwarm sends the same requests to a stock swarm, to a manager engine, and to the Docker API socket of a managerd.
// With an engine older than version 28, it leaves out the socket of the managerd.
//
// The test compares the objects, errors and events field by field. Only the differences in allowedDifferences are allowed, and
// docs/reference/differences.md must describe each of them.
//
// internal/manager/docker/dockerview makes Docker's error messages from the codes in internal/model/errcode. Run this test after you add or
// change a code.
//
// # Recorded answers
//
// Three tests compare Holdfast with what a stock swarm answers: to API requests, to several hundred specs, and to Prometheus. They read
// these answers from test/engines/testdata/stock. If that directory has no file for the engine's API version, the test starts a stock
// swarm.
//
// make soak always starts the stock swarm, and rewrites the files. After you change the requests of such a test, record them again and
// commit the files:
//
//	HOLDFAST_SOAK=1m go test -trimpath -run BesideStockSwarm ./test/engines
//
// # Docker's clients
//
// make test replays API requests that were recorded with Docker Engine 28. make test-full runs
// the remaining tests with the CLI of version 28. make soak and make docker-clients use all three CLIs.
//
//   - docker CLI 20.10, 28 and 29: Every swarm subcommand is run, in both success and error cases, against three managers with real
//     engines.
//   - docker stack deploy: Published Compose files produce the same specs as with ctl stack deploy. The exceptions are the :latest tag, and
//     a label that ctl adds to secrets and configs.
//   - docker stack deploy alternating with ctl stack deploy: A stack is deployed with one tool and then with the other, and no task is
//     replaced. The test uses generated and published Compose files, both orders of the tools, and both sockets.
//   - manager engines 20.10 and 28: An update preserves every field of a service's spec.
//   - docker CLI 28 with manager engines 20.10 and 28: Swarm commands, such as docker service, work at the engine's socket. The tests also
//     cover the loss of the leader, autolock, and a rotation of the root CA. They restart the engine and the managerd, in both orders.
//   - Traefik 3: Traefik runs as a service with either socket, and routes requests to another service as it does in Docker Swarm.
//   - Prometheus's dockerswarm_sd: Service discovery finds the same targets and labels at a manager engine as in Docker Swarm.
//   - the same requests, sent to Docker Swarm and to both sockets: The objects, errors and events match in more than 2,000 fields, except
//     for the documented differences.
//   - 650 generated specs: Holdfast accepts the specs that Docker Swarm accepts and returns them in the same form, except for the
//     documented rejections.
//   - Docker Engine's own conversion of objects: Docker and Holdfast both convert stored objects to the format of the Docker Engine API.
//     The tests in the directory test/moby compare the results, and list the differences.
//   - requests recorded with Docker Engine 28: 214 of 219 responses have the same status and structure. The other responses depend on the
//     time, or on objects that existed before the recording.
//   - docker-py 7 and dockerode 5: These libraries have no automated test. They have been checked only with a service, its logs, a secret
//     and a network.
//
// The tests do not include Portainer, Terraform or Ansible.
//
// # Platforms
//
// The tests in platforms_test.go run the commands of docs/swarm/platforms.md. Scripts stand in for the installers of Dokploy and CapRover,
// and make the same docker calls. The platforms themselves do not run.
//
// # Runbooks
//
// TestRunbooks runs the numbered steps of docs/operate/runbooks.md and machines.md as they are printed, on real engines with the default
// paths. It also runs the commands that init, take-over, restore, force-new-cluster and hand-back print for a machine with the package. The
// test itself stands in for systemctl. Each run ends with a restart of all machines, a rolling update, a request through an overlay
// network, and a node that joins.
//
// There are three layouts: a single machine, the three machines of docs/operate/install.md with a worker, and a swarm of that size that was
// taken over. CI follows some runbooks on one machine, and make soak follows all in every layout that applies.
package engines
