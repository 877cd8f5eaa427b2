package logtail_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/rpc/logtail"
)

// line returns a line that a task has printed some time after midnight.
func line(task string, after time.Duration) api.LogMessage {
	return api.LogMessage{
		Context: api.LogContext{TaskID: task}, Timestamp: &types.Timestamp{Seconds: int64(after / time.Second), Nanos: int32(after % time.Second)}, //nolint:gosec // short
	}
}

func show(lines []api.LogMessage) (all []string) {
	for _, m := range lines {
		all = append(all, fmt.Sprintf("%s %ds", m.Context.TaskID, m.Timestamp.Seconds))
	}
	return all
}

func TestPosition(t *testing.T) {
	const s = time.Second
	var p logtail.Position
	asked := &api.LogSubscriptionOptions{Tail: -2, Follow: true}
	if o := p.Options(asked); !o.Equal(asked) || p.Begun() {
		t.Errorf("at first, the options are %v", o)
	}
	// Two parts of a long line have the same time.
	if got := show(p.New([]api.LogMessage{line("a", 100*s), line("b", 98*s), line("a", 100*s)})); len(got) != 3 || !p.Begun() {
		t.Errorf("new are %v", got)
	}
	if o := p.Options(asked); o.Tail != 0 || o.Since.GetSeconds() != 90 || !o.Follow || asked.Tail != -2 {
		t.Errorf("then, the options are %v", o)
	}
	got := show(p.New([]api.LogMessage{line("a", 95*s), line("b", 98*s), line("b", 99*s), line("a", 100*s), line("c", 91*s), line("a", 101*s), line("a", 101*s)}))
	if want := []string{"b 99s", "c 91s", "a 101s", "a 101s"}; !slices.Equal(got, want) {
		t.Errorf("new are %v, want %v", got, want)
	}
	late := &api.LogSubscriptionOptions{Since: &types.Timestamp{Seconds: 200}, Tail: -2}
	if o := p.Options(late); !o.Equal(late) {
		t.Errorf("a later start becomes %v", o)
	}
}

// Without a line, the next subscription begins where the first one did.
func TestQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p logtail.Position
		o := &api.LogSubscriptionOptions{Tail: -1, Follow: true}
		p.Options(o)
		began := time.Now()
		time.Sleep(time.Minute)
		if again := p.Options(o); again.Tail != 0 || again.Since.GetSeconds() != began.Unix() {
			t.Errorf("got %v", again)
		}
	})
}
