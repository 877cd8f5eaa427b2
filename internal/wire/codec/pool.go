package codec

import (
	"math/bits"
	"sync"

	"google.golang.org/grpc/mem"
)

// The pool has a tier for each power of two between these exponents.
const (
	smallestTier = 8
	largestTier  = 22
)

// pool is like gRPC's pools, but does not clear a buffer. Its users overwrite all of it before they read it.
type pool struct {
	tiers [largestTier + 1]sync.Pool
	huge  mem.BufferPool
}

// NewPool returns a pool of buffers for messages, whose contents are undefined. gRPC's default pool has no sizes between 32 KiB and
// 1 MiB, and clears the whole buffer for each message.
func NewPool() mem.BufferPool { return &pool{huge: mem.NewTieredBufferPool()} }

// Get implements mem.BufferPool.
func (p *pool) Get(size int) *[]byte {
	tier := max(bits.Len(uint(max(size, 1)-1)), smallestTier)
	if tier > largestTier {
		return p.huge.Get(size)
	}

	if buffer, ok := p.tiers[tier].Get().(*[]byte); ok {
		*buffer = (*buffer)[:size]
		return buffer
	}
	buffer := make([]byte, size, 1<<tier)
	return &buffer
}

// Put implements mem.BufferPool.
func (p *pool) Put(buffer *[]byte) {
	switch size := cap(*buffer); {
	case size > 1<<largestTier:
		p.huge.Put(buffer)
	case size >= 1<<smallestTier:
		p.tiers[bits.Len(uint(size))-1].Put(buffer)
	}
}
