// Package swarmdir reads and writes the directory in which a Docker Engine keeps the state of its swarm: the directory swarm below the
// engine's data root.
//
//	state, err := swarmdir.Read("/var/lib/docker", "")
//	…
//	err = swarmdir.Write("/mnt/docker/swarm", state.Store, swarmdir.WriteOptions{Addr: "192.0.2.7"})
//
// Read also works beside a running engine: it only reads files. A manager's directory has
//
//	certificates/swarm-node.key                the node's key; the headers of the PEM have the data keys
//	raft/snap-v3-encrypted/TERM-INDEX.snap     snapshots of all objects; there may be none yet
//	raft/wal-v3-encrypted/SEQUENCE-INDEX.wal   the log of Raft, in etcd's format
//	state.json, docker-state.json              the managers' addresses, and the engine's settings
//
// Snapshots and the entries of the log are encrypted with a data key, which is encrypted with the swarm's unlock key if autolock is on.
package swarmdir
