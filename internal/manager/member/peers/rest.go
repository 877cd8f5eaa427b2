package peers

import (
	"context"
	"time"
)

// restInterval is the time without a write after which the store counts as being at rest.
const restInterval = time.Second

// FreeAtRest frees what the store keeps only to serve a stream of writes, whenever they have stopped, until ctx ends.
func (m *Member) FreeAtRest(ctx context.Context) error {
	ticker := time.NewTicker(restInterval)
	defer ticker.Stop()
	for was := uint64(0); ; {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		_, now := m.Store.Position()
		if now == was {
			m.Store.DropDecoded()
		}
		was = now
	}
}
