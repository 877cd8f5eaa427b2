package page

import (
	"context"
	"io"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestInquiriesLastWhileSomebodyLooks(t *testing.T) {
	for name, c := range map[string]struct {
		streams bool
		err     error
		calls   int32
	}{
		"a stream is opened once":     {streams: true, calls: 1},
		"an answer is asked for once": {calls: 1},
		"a failure is retried slowly": {err: io.EOF, calls: 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			all := newInquiries[int](func() {})
			var calls atomic.Int32
			ask := func(ctx context.Context, _ func(string), report func(int)) error {
				calls.Add(1)
				report(7)
				if c.streams {
					<-ctx.Done()
				}
				return c.err
			}

			var got answer[int]
			for range 18 {
				got = all.look(t.Context(), "task", ask)
				time.Sleep(longestWait)
			}
			if failed := c.err != nil; failed != (got.Value == nil) || failed != (got.Failure != "") {
				t.Errorf("%s: got %+v", name, got)
			}

			left := time.Now()
			all.running.Wait()
			if calls.Load() != c.calls || len(all.open) > 0 || time.Since(left) > inquiryLease {
				t.Errorf("%s: %d calls, and %d answers are kept after %v", name, calls.Load(), len(all.open), time.Since(left))
			}
		})
	}
}

func TestInquiriesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newInquiries[int](func() {})
		defer all.close()

		for i := range maxInquiries + 1 {
			got := all.look(t.Context(), strconv.Itoa(i), func(context.Context, func(string), func(int)) error { return nil })
			if (got.Waiting != "") != (i == maxInquiries) {
				t.Errorf("inquiry %d: got %+v", i, got)
			}
		}
	})
}
