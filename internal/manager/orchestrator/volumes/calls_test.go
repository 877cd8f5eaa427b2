package volumes

import (
	"errors"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/manager/state/store"
)

func TestCallsFor(t *testing.T) {
	byDocker := func(s *scene) { s.volume.PublishStatus[0].Revision = 0 }
	for name, c := range map[string]struct {
		scene []change
		want  string
	}{
		"idle":                      {[]change{on("a", attached)}, ""},
		"new":                       {[]change{isUncreated}, "create "},
		"removed":                   {[]change{isDeleted}, "delete "},
		"detached before that":      {[]change{isDeleted, on("a", detaching)}, "detach a"},
		"the engine unmounts first": {[]change{on("a", unmounting)}, ""},
		"attached by Docker":        {[]change{on("a", attached), byDocker}, "attach a"},
		"never on two nodes":        {[]change{on("a", detaching), on("b", attaching)}, "detach a"},
		"unless it allows that":     {[]change{multiNode, on("a", detaching), on("b", attaching)}, "detach a, attach b"},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			for _, one := range callsFor(store.Volumes.Get(newStore(t, c.scene...).Root(), "v")) {
				got = append(got, string(one.verb)+" "+one.node)
			}
			if strings.Join(got, ", ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestRecord(t *testing.T) {
	attachA, detachA := call{verb: attach, volume: "v", node: "a", revision: 1}, call{verb: detach, volume: "v", node: "a", revision: 1}
	for name, c := range map[string]struct {
		before api.VolumePublishStatus_State
		call   call
		err    error
		want   string
	}{
		"attached":                      {attaching, attachA, nil, "a attached"},
		"detached":                      {detaching, detachA, nil, ""},
		"a failure":                     {detaching, detachA, errors.New("busy"), "a detaching"},
		"no longer wanted":              {detaching, attachA, nil, "a detaching"},
		"the answer to an earlier call": {attaching, call{verb: attach, volume: "v", node: "a", revision: 7}, nil, "a attaching"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore(t, on("a", c.before))
			if _, err := s.Update(t.Context(), func(tx *store.Tx) error { return c.call.record(tx, answer{err: c.err}) }); err != nil {
				t.Fatal(err)
			}
			v := store.Volumes.Get(s.Root(), "v")
			if got := statuses(v); got != c.want || c.err != nil && v.PublishStatus[0].Message != c.err.Error() {
				t.Errorf("got %v, want %q", v.PublishStatus, c.want)
			}
		})
	}
}
