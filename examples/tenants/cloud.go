package main

import (
	"context"
	"log"
	"sync"
)

// cloud stands for a provider's API, and prints what it does. Its calls are idempotent, because a controller may repeat them.
type cloud struct {
	out *log.Logger

	mu     sync.Mutex
	exists map[string]bool
}

func newCloud(out *log.Logger) *cloud { return &cloud{out: out, exists: map[string]bool{}} }

// Ensure creates a resource, unless it exists.
func (c *cloud) Ensure(ctx context.Context, kind, name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if id := kind + " " + name; !c.exists[id] {
		c.exists[id] = true
		c.out.Println("cloud: created", id)
	}
	return ctx.Err()
}

// Destroy removes a resource, if it exists.
func (c *cloud) Destroy(ctx context.Context, kind, name string) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	if id := kind + " " + name; c.exists[id] {
		delete(c.exists, id)
		c.out.Println("cloud: destroyed", id)
	}
	return ctx.Err()
}
