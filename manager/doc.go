// Package manager runs a manager of a cluster. It owns the state folder, the listeners, the raft node and the store,
// and runs the leader's tasks while this manager leads.
//
// A program, or a test, can run a whole cluster in its own process:
//
//	m, err := manager.Start(ctx, manager.Config{StateDir: dir})
//	defer m.Stop()
//	c, err := client.New(client.Options{Endpoints: []string{"unix://" + m.Control}})
//
// A program whose cluster has several members uses Launch and Config.NoNewCluster, and watches Running.Done. Tests can use the package
// holdfasttest.
//
// managerd calls the steps one by one: Init creates a cluster, once; Open locks and loads the state, or joins a
// cluster; Run serves until its context ends.
package manager
