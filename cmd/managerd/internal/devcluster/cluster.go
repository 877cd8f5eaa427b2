// Package devcluster runs several manager processes on loopback, for managerd dev --managers.
//
//	err := devcluster.Run(ctx, devcluster.Config{Dir: dir, Managers: 3, Program: managerd, Ready: printTable, Printf: printf})
//
// The directory has the file leader.pid, and a directory for each manager with its state, sockets, address and log. One goroutine for each
// manager starts its process, and starts it again after it has ended. The kernel kills the processes if their parent dies.
package devcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"holdfast/api"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/internal/host/settings"
	"holdfast/internal/manager/server/socket"
	"holdfast/manager"
)

// startPatience is how long a manager may take to start before the user is told where to look.
const startPatience = 15 * time.Second

// Config configures Run. All fields are required.
type Config struct {
	Dir      settings.DevCluster // an absolute path
	Managers int
	Program  string // the path of managerd

	// Ready is called once, when the cluster has a leader, and each manager has caught up or failed.
	Ready func([]Manager)
	// Printf reports what happens to the managers. Several goroutines may call it at once.
	Printf func(format string, args ...any)
}

// Manager describes one manager process.
type Manager struct {
	Name, Addr string
	PID        int // 0 if it is not running
	IsLeader   bool
}

type cluster struct {
	Config
	members []*member
	client  *client.Client
	running sync.WaitGroup
}

// Run creates the managers that are missing, and runs all of them until ctx ends. It returns when their processes have ended.
func Run(ctx context.Context, cfg Config) error {
	if err := cfg.checkDir(); err != nil {
		return err
	}
	c := &cluster{Config: cfg}
	var err error
	if c.members, err = newMembers(cfg); err != nil {
		return err
	}

	parent, err := announce(cfg.Dir)
	if err != nil {
		return err
	}
	defer parent.Close()
	if c.client, err = client.New(client.Options{Endpoints: cfg.Dir.Sockets()}); err != nil {
		return err
	}
	defer c.client.Close()

	ctx, stop := context.WithCancel(ctx)
	defer c.running.Wait()
	defer stop()
	if err := c.start(ctx); err != nil && ctx.Err() == nil {
		return err
	}
	return c.reportLeaders(ctx)
}

// checkDir fails if the managers cannot run in the directory. It changes nothing.
func (cfg Config) checkDir() error {
	if err := socket.CheckPath(settings.DevSocket(cfg.Dir.ManagerDir(cfg.Managers))); err != nil {
		return errkind.Field("--state-dir", "%v", err).WithHint("choose a shorter path")
	}

	entries, _ := os.ReadDir(string(cfg.Dir)) // creating the managers' directories reports the errors that matter
	switch have := cfg.Dir.Managers(); {
	case cfg.Dir.IsRunning():
		return errkind.New(errkind.Refused, "managerd dev is already running in %s", cfg.Dir).
			WithHint("stop it, or choose another --state-dir")
	case have == 0 && len(entries) > 0:
		return errkind.Field("--state-dir", "%s is not empty, and is not the directory of several managers", cfg.Dir).
			WithHint("choose an empty directory")
	}
	return CheckManagers(cfg.Dir, cfg.Managers)
}

// CheckManagers fails if a directory has more managers than are wanted, because fewer may not be a quorum.
func CheckManagers(dir settings.DevCluster, wanted int) error {
	if have := dir.Managers(); have > wanted {
		return errkind.Field("--managers", "is %d, but the cluster in %s has %d managers", wanted, dir, have).
			WithHint("pass --managers %d, or remove that directory to start over", have)
	}
	return nil
}

// announce lets ctl find the managers, until the result is closed.
func announce(dir settings.DevCluster) (io.Closer, error) {
	listener, err := socket.Listen(dir.ParentSocket())
	if err != nil {
		return nil, err
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			conn.Close() //nolint:errcheck,gosec // nothing was sent
		}
	}()
	return listener, nil
}

// start starts all managers, and waits until they have caught up.
func (c *cluster) start(ctx context.Context) error {
	if err := c.recordLeader(0); err != nil { // a killed run leaves its file behind
		return err
	}
	if !slices.ContainsFunc(c.members, (*member).hasState) {
		first := c.members[0]
		if _, err := manager.Init(first.stateDir(), first.addr, first.name, func(c *api.Cluster) { c.Spec.Controllers = true }); err != nil {
			return err
		}
	}

	known := slices.DeleteFunc(slices.Clone(c.members), func(m *member) bool { return !m.hasState() })
	contact, err := c.startTogether(ctx, known)
	if err != nil {
		return err
	}

	// Membership changes one manager at a time.
	for _, m := range c.members {
		if slices.Contains(known, m) {
			continue
		}
		clusters, err := client.Collect(c.client.Clusters(ctx, nil))
		if err != nil {
			return fmt.Errorf("read the join token: %w", err)
		}
		m.joinAddr, m.token = contact.addr, clusters[0].RootCA.JoinTokens.Manager
		if _, err := c.startTogether(ctx, []*member{m}); err != nil {
			return err
		}
	}
	return nil
}

// startTogether starts some managers, since none of them is ready without a quorum, and returns one that has caught up. A minority may
// fail, for example because the user has removed it from the cluster.
func (c *cluster) startTogether(ctx context.Context, members []*member) (ready *member, _ error) {
	outcomes := make(chan outcome, len(members))
	for i, m := range members {
		if len(members) > 1 { // managers whose ports were taken find each other again through this address
			m.joinAddr = members[(i+1)%len(members)].addr
		}
		c.running.Go(func() { m.keepRunning(ctx, outcomes) })
	}

	var failures []error
	slow := time.After(startPatience)
	for waiting := len(members); waiting > 0; {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-slow:
			c.Printf("Waiting for a quorum, or for the unlock key (ctl cluster unlock). The managers log to %s/m*/log.\n", c.Dir)
		case o := <-outcomes:
			waiting--
			if o.err == nil {
				ready = o.member
			} else {
				failures = append(failures, o.err)
			}
		}
		if lacksQuorum := 2*len(failures) >= len(members); lacksQuorum {
			return nil, errkind.New(errkind.Refused, "%v", errors.Join(failures...)).WithHint("to start over, remove %s", c.Dir)
		}
	}

	for _, err := range failures {
		c.Printf("%v\n", err)
	}
	return ready, nil
}
