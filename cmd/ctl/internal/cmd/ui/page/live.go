package page

import (
	"context"
	"net/http"
	"strconv"
	"sync"
	"time"

	"holdfast/client"
)

// longestWait is how old a page gets while nothing changes. Ages, logs and the state of the managers are in no watch.
const longestWait = 4 * time.Second

// changes counts the events of a watch. Each page has the count from before it was read.
type changes struct {
	mu    sync.Mutex
	count uint64
	next  chan struct{} // closed by the next event; nil while nobody waits
}

// watch counts until ctx ends. A lost connection counts, too, so that the page says at once that it is old.
func (c *changes) watch(ctx context.Context, cluster *client.Client) {
	options := client.WatchOptions{OnConnect: func(string) { c.note() }, OnBreak: func(error) { c.note() }}
	for {
		for _, err := range cluster.Watch(ctx, options) {
			c.note()
			if err != nil { // the views report it, since their reads get the same one
				break
			}
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}

func (c *changes) note() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.count++
	if c.next != nil {
		close(c.next)
		c.next = nil
	}
}

// now returns the count, and a channel that is closed when it changes.
func (c *changes) now() (uint64, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.next == nil {
		c.next = make(chan struct{})
	}
	return c.count, c.next
}

// await answers when the count is not the parameter after, or when it is time to look again anyway.
func (c *changes) await(w http.ResponseWriter, r *http.Request) {
	if count, next := c.now(); r.FormValue("after") == strconv.FormatUint(count, 10) {
		select {
		case <-next:
		case <-time.After(longestWait):
		case <-r.Context().Done():
		}
	}
	w.WriteHeader(http.StatusNoContent)
}
