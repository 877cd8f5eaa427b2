package main

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/manager"
)

// Cluster is three managers in this process. They listen on loopback, and each has a subdirectory with its name.
type Cluster struct {
	dir     string
	names   []string
	running map[string]*manager.Running
}

// NewCluster returns a cluster that does not run yet.
func NewCluster(dir string) *Cluster {
	return &Cluster{dir: dir, names: []string{"a", "b", "c"}, running: map[string]*manager.Running{}}
}

// config sets NoNewCluster for every member, so that one which has lost its disk does not found a second cluster.
func (cl *Cluster) config(name string) manager.Config {
	dir := filepath.Join(cl.dir, name)
	return manager.Config{
		StateDir: dir, Control: filepath.Join(dir, "control.sock"), Hostname: name, NoNewCluster: true,
		Logger: slog.New(slog.DiscardHandler),
	}
}

// Connect returns a client that uses whichever manager answers.
func (cl *Cluster) Connect() (*client.Client, error) {
	var endpoints []string
	for _, name := range cl.names {
		endpoints = append(endpoints, "unix://"+cl.config(name).Control)
	}
	return client.New(client.Options{Endpoints: endpoints})
}

// Start starts the members that do not run. Those with state come first, and the others join them. So the same steps serve for the first
// start, for a restart, after a lost disk, and after manager.Restore has filled one subdirectory. Call Stop even if Start fails.
func (cl *Cluster) Start(ctx context.Context) error {
	if err := cl.foundOnce(); err != nil {
		return err
	}
	var empty []string
	for _, name := range cl.names {
		if cl.running[name] != nil {
			continue
		}
		m, err := manager.Launch(ctx, cl.config(name)) // manager.Start would wait for a quorum, which needs the next member
		switch {
		case errkind.Is(err, errkind.NotFound):
			empty = append(empty, name)
		case err != nil:
			return err
		default:
			cl.running[name] = m
		}
	}
	var member string
	for _, m := range cl.running {
		if err := m.WaitReady(ctx); err != nil {
			return err
		}
		member = m.Remote
	}
	if member == "" {
		return errors.New("no manager has state in " + cl.dir + ": restore a backup, or use an empty directory")
	}
	for _, name := range empty {
		if err := cl.join(ctx, name, member); err != nil {
			return err
		}
	}
	return nil
}

// foundOnce founds the cluster if the whole directory is empty. That one member has no state is not enough: it may have lost its disk.
func (cl *Cluster) foundOnce() error {
	entries, err := os.ReadDir(cl.dir)
	if len(entries) == 0 && (err == nil || errors.Is(err, fs.ErrNotExist)) {
		first := cl.config(cl.names[0])
		_, err = manager.Init(first.StateDir, "127.0.0.1:0", first.Hostname)
	}
	return err
}

// join starts a manager without state. If the cluster has a member with its name, it takes that member's place.
func (cl *Cluster) join(ctx context.Context, name, address string) error {
	c, err := cl.Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	clusters, err := client.Collect(c.Clusters(ctx, nil)) // there is exactly one
	if err != nil {
		return err
	}
	found, err := c.Cluster().Members(ctx, &holdfast.MembersRequest{})
	if err != nil {
		return err
	}
	cfg := cl.config(name)
	cfg.Join, cfg.Token = address, clusters[0].RootCA.JoinTokens.Manager
	for _, member := range found.Members {
		if member.Hostname == name {
			cfg.Replace = name
		}
	}
	m, err := manager.Start(ctx, cfg)
	if err == nil {
		cl.running[name] = m
	}
	return err
}

// Stop stops all members. Start can start them again.
func (cl *Cluster) Stop() (err error) {
	for _, m := range cl.running {
		err = errors.Join(err, m.Stop())
	}
	clear(cl.running)
	return err
}
