package dockerapi

import (
	"bufio"
	"crypto/sha256"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"holdfast/internal/model/convert"
)

// Proxies and dashboards ask for the same lists every few seconds, and converting to JSON takes most of that time. So the JSON of
// each object is kept for a while.
const (
	maxListedBytes = 16 << 20 // of the objects that were used in one period; further ones are converted each time
	listedPeriod   = time.Minute
	listedOverhead = 200 // bytes that an entry takes besides its JSON
)

// listed is an object in a list, with what filters and sorting need. Nobody may change it.
type listed struct {
	json                    []byte
	id, name, runtime, mode string
	maxConcurrent           *uint64 // of a replicated job
}

// listedKey is all that the JSON depends on. The digest is of the object as this caller got it, so nobody is shown another's view.
type listedKey struct {
	form    string
	version convert.Version
	digest  [sha256.Size]byte
}

// listedCache forgets an object that was in no list for one to two periods.
type listedCache struct {
	mu          sync.Mutex
	now, before map[listedKey]*listed
	bytes       int // in now
	aging       bool
}

func (c *listedCache) get(key listedKey) *listed {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.now[key]
	if l == nil && c.before[key] != nil {
		l = c.before[key]
		c.putLocked(key, l)
	}
	return l
}

func (c *listedCache) put(key listedKey, l *listed) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.putLocked(key, l)
}

func (c *listedCache) putLocked(key listedKey, l *listed) {
	if c.bytes >= maxListedBytes {
		return
	}
	if c.now == nil {
		c.now = map[listedKey]*listed{}
	}
	c.now[key], c.bytes = l, c.bytes+len(l.json)+listedOverhead
	if !c.aging {
		c.aging = true
		time.AfterFunc(listedPeriod, c.age)
	}
}

func (c *listedCache) age() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.before, c.now, c.bytes = c.now, nil, 0
	c.aging = c.before != nil
	if c.aging {
		time.AfterFunc(listedPeriod, c.age)
	}
}

// withJSON completes an entry.
func (l listed) withJSON(object any) (_ *listed, err error) {
	l.json, err = json.Marshal(object)
	return &l, err
}

// replyListed answers with an array. more, if it is not nil, returns further members for an object, with a comma before each.
func (q *request) replyListed(all []*listed, more func(i int) []byte) error {
	const buffer = 256 << 10
	q.begin(http.StatusOK, jsonType)
	w := bufio.NewWriterSize(q.w, min(buffer, (1+len(all))<<10))
	part := []byte("[")
	for i, l := range all {
		if i > 0 {
			part = append(part, ',')
		}
		part = append(part, l.json[:len(l.json)-len("}")]...)
		if more != nil {
			part = append(part, more(i)...)
		}
		if _, err := w.Write(append(part, '}')); err != nil {
			return err
		}
		part = part[:0]
	}
	if _, err := w.Write(append(part, "]\n"...)); err != nil {
		return err
	}
	return w.Flush()
}
