// Package simcluster runs the real commands of ctl, the web UI and Docker's API against a real manager's services and controllers. The
// engines and Raft are simulated. A cluster must be made in a bubble of testing/synctest, which supplies its clock.
//
//	c := simcluster.New(t, simcluster.Config{Engines: []string{"n1"}, Behavior: behavior})
//	result := c.Ctl(simcluster.Command{Line: "service create --name web web:1", Patience: time.Minute})
//	c.Locked(func() { fmt.Println(result.Code, c.Containers[0].State) })
package simcluster

import (
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"holdfast/test/managertest"
)

// Config describes a cluster. Its functions are called while the cluster is locked.
type Config struct {
	Engines []string // their hostnames, which are also their IDs
	// Managers, Lifelike and Register are those of managertest.Options.
	Managers []string
	Lifelike bool
	Register func(grpc.ServiceRegistrar)

	// Stagger is the time between the steps of one engine and those of the next. If it is 0, their reports race.
	Stagger time.Duration
	// Unhurried makes runs repeatable: no step of an engine coincides with a timer of the manager, and the manager has finished with one
	// report before the next arrives.
	Unhurried bool

	// Behavior returns what a container does. It is called at each step, so the answer may change.
	Behavior func(*Container) Behavior
	// Started and Ended are called when a container begins to run, and when it no longer does. Both may be nil.
	Started, Ended func(*Container)
}

// Cluster is a manager with its engines.
type Cluster struct {
	Manager *managertest.Manager

	// The mutex guards the engines and their containers.
	sync.Mutex
	Engines    []*Engine
	Containers []*Container // all that were ever created, in that order

	t      testing.TB
	config Config
	docker *http.Client
}

// New returns a cluster whose engines have connected. It stops when the test ends.
func New(t testing.TB, config Config) *Cluster {
	t.Helper()
	c := &Cluster{t: t, config: config, Manager: managertest.NewWith(t, managertest.Options{
		Engines: config.Engines, Managers: config.Managers, Lifelike: config.Lifelike, Register: config.Register,
	})}
	c.docker = &http.Client{Transport: &http.Transport{DialContext: c.Manager.DialDocker, DisableKeepAlives: true}}
	for _, name := range config.Engines {
		c.Engines = append(c.Engines, &Engine{Name: name, secrets: map[string]string{}, firstPulls: map[string]time.Time{}})
	}

	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, e := range c.Engines {
		running.Go(func() { c.runEngine(t.Context(), e) })
		time.Sleep(config.Stagger)
	}

	time.Sleep(2 * time.Second)
	return c
}

// Locked runs a function that reads or changes the engines or their containers.
func (c *Cluster) Locked(do func()) {
	c.Lock()
	defer c.Unlock()
	do()
}

// Engine returns the engine with a name, which must exist.
func (c *Cluster) Engine(name string) *Engine {
	return c.Engines[slices.IndexFunc(c.Engines, func(e *Engine) bool { return e.Name == name })]
}

// Reboot cuts the power of all machines for some time.
func (c *Cluster) Reboot(downtime time.Duration) {
	c.Manager.Stop()
	c.Locked(func() {
		for _, e := range c.Engines {
			e.hasRestarted = true
			for _, container := range e.containers {
				container.losePower()
			}
		}
	})

	time.Sleep(downtime)
	c.Manager.Start()
}
