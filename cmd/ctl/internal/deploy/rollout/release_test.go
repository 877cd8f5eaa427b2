package rollout

import (
	"fmt"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/errkind"
)

// TestRelease shows what the releases of a stack mean for a user who has deployed release 2.
func TestRelease(t *testing.T) {
	done, open := &types.Timestamp{Seconds: 1}, (*types.Timestamp)(nil)
	for name, c := range map[string]struct {
		all       []api.Release
		news      string
		err, hint string
		waits     bool
	}{
		"pending":   {all: []api.Release{{Number: 1, SucceededAt: done}, {Number: 2}}, waits: true},
		"succeeded": {all: []api.Release{{Number: 2, SucceededAt: done}}},
		"the first one failed": {
			all: []api.Release{{Number: 2, Failure: "no room"}},
			err: "release 2 has failed: no room", hint: "the services were left as they are; for details: ctl stack ps shop",
		},
		"failed": {
			all: []api.Release{{Number: 1, SucceededAt: done}, {Number: 2, Failure: "no room"}},
			err: "release 2 has failed: no room", hint: "the services were left as they are; to roll back: ctl stack rollback shop",
		},
		"replaced": {
			all:  []api.Release{{Number: 2}, {Number: 3, Actor: "bob"}},
			err:  "release 2 was replaced by release 3, by bob, before its outcome was known",
			hint: "to see the outcome of that release: ctl stack history shop",
		},
		"removed":          {err: "release 2 was removed before its outcome was known", hint: "to see what is left: ctl stack history shop"},
		"about to go back": {all: []api.Release{{Number: 2, Failure: "no room", Atomic: true}}, waits: true},
		"going back": {all: []api.Release{{Number: 2, Failure: "no room", Atomic: true}, {
			Number: 3, RollbackOf: 1,
			SucceededAt: open,
		}}, waits: true, news: "release 2 has failed; rolling back to release 1"},
		"failed, then deployed anew": {
			all: []api.Release{{Number: 2, Failure: "no room", Atomic: true}, {Number: 3}},
			err: "release 2 has failed: no room", hint: "release 3 has replaced it: ctl stack history shop",
		},
		"back": {
			all:  []api.Release{{Number: 2, Failure: "no room", Atomic: true}, {Number: 3, RollbackOf: 1, SucceededAt: done}},
			news: "release 2 has failed; rolling back to release 1",
			err:  "release 2 has failed: no room", hint: "the stack is back at release 1, which was deployed again as release 3",
		},
		"not back, with a rotation": {
			all: []api.Release{
				{Number: 1, Configs: []api.Release_Object{{ID: "old"}}},
				{Number: 2, Failure: "no room", Atomic: true},
				{Number: 3, RollbackOf: 1, Failure: "unhealthy", Configs: []api.Release_Object{{ID: "new"}}},
			},
			news: "release 2 has failed; rolling back to release 1",
			err:  "release 2 has failed: no room; the rollback has failed too: unhealthy",
			hint: "the rollback has kept rotated secrets or configs; to restore their old content too: ctl stack rollback shop --to 1",
		},
		"a rollback with a rotation failed": {
			all: []api.Release{
				{Number: 1, Secrets: []api.Release_Object{{ID: "old"}}},
				{Number: 2, RollbackOf: 1, Failure: "unhealthy", Secrets: []api.Release_Object{{ID: "new"}}},
			},
			err:  "release 2 has failed: unhealthy",
			hint: "the rollback has kept rotated secrets or configs; to restore their old content too: ctl stack rollback shop --to 1",
		},
		"not back": {
			all:  []api.Release{{Number: 2, Failure: "no room", Atomic: true}, {Number: 3, RollbackOf: 1, Failure: "no network"}},
			news: "release 2 has failed; rolling back to release 1",
			err:  "release 2 has failed: no room; the rollback has failed too: no network",
			hint: "the services were left as they are; for details: ctl stack ps shop",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := &release{stack: "shop", number: 2, all: map[string]*api.Release{}}
			for i := range c.all {
				r.all[fmt.Sprint(i)] = &c.all[i]
			}
			over, news, err := r.judge()
			if news != c.news {
				t.Errorf("news %q, want %q", news, c.news)
			}
			if news != "" { // the server sends it once
				over, news, err = r.judge()
			}
			if over == c.waits || news != "" {
				t.Errorf("over: %v, news %q", over, news)
			}
			if c.err == "" && err != nil || c.err != "" && (err == nil || err.Error() != "stack shop: "+c.err || errkind.Hint(err) != c.hint) {
				t.Errorf("got %v, %q\nwant %s, %q", err, errkind.Hint(err), c.err, c.hint)
			}
		})
	}
}
