package peers

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"holdfast/errkind"
)

// If the time for joining ends during an attempt, the error still says why the attempts before it have failed.
func TestJoinKeepsTheCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		self, attempts := &Self{Logger: slog.New(slog.DiscardHandler)}, 0
		_, err := self.Join(t.Context(), func(ctx context.Context) ([]byte, error) {
			if attempts++; attempts == 1 {
				return nil, errkind.New(errkind.NoLeader, "connection refused")
			}
			<-ctx.Done()
			return nil, ctx.Err()
		})
		if err == nil || !strings.Contains(err.Error(), "refused") {
			t.Errorf("got %v", err)
		}
	})
}
