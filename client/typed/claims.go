package typed

import "sync"

// rememberedClaims is how many names a table remembers at least. It remembers at most twice as many.
const rememberedClaims = 50_000

// claims has the IDs of the expiring items that a table has created, so that it never renews a later item with the same name. A claim must
// outlive its item, so only the least recently used ones are forgotten.
type claims struct {
	mu            sync.Mutex
	recent, older map[string]string // IDs by name, in lower case
}

// note records the ID that a name stands for. An item without a time to live only replaces an earlier claim.
func (c *claims) note(name, id string, expires bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if expires || c.find(name) != "" {
		c.set(name, id)
	}
}

// idOf returns the ID of the item that the table has created with a name, or "".
func (c *claims) idOf(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	id := c.find(name)
	if id != "" {
		c.set(name, id)
	}
	return id
}

func (c *claims) find(name string) string {
	if id, ok := c.recent[name]; ok {
		return id
	}
	return c.older[name]
}

func (c *claims) set(name, id string) {
	if c.recent == nil || len(c.recent) >= rememberedClaims {
		c.older, c.recent = c.recent, map[string]string{}
	}
	c.recent[name] = id
}
