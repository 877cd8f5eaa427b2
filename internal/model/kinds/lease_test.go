package kinds_test

import (
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/encoding/jsonvalue"
	"holdfast/internal/model/id"
	"holdfast/internal/model/kinds"
	"holdfast/internal/scope"
)

func TestSessionsAndLeadershipsDifferFromOwnItems(t *testing.T) {
	const process, own = `{"host":"a","pid":7}`, `{"cart":1}`
	prefix, digest := scope.SessionPrefix("ann"), strings.Repeat("0f", 16)
	large := `"` + strings.Repeat("a", 100_000) + `"`

	for name, c := range map[string]struct {
		kind, name, value string
		isHeld            bool
	}{
		"a session of Go at a socket":        {"session", id.New(), process, true},
		"a session of Go with a certificate": {"session", prefix + id.New(), process, true},
		"a session of HTTP":                  {"session", prefix + id.New(), `{}`, true},
		"a session of HTTP with a key":       {"Session", prefix + digest, `{"value":1}`, true},
		"a session with a replaced value":    {"session", prefix + id.New(), own, true},
		"a session with a further field":     {"session", id.New(), `{"cart":1,"host":"a","pid":7}`, true},
		"a leadership of Lead":               {"leader", "painter", process, true},
		"a leadership of LeadAs":             {"leader", "painter", `{"host":"","pid":7,"value":[1]}`, true},
		"a large leadership of LeadAs":       {"leader", "painter", `{"host":"a","pid":7,"value":` + large + `}`, true},
		"a leadership of HTTP":               {"Leader", "painter", `{}`, true},
		"a leadership of HTTP with a value":  {"leader", "painter", `{"value":null}`, true},
		"a large leadership of HTTP":         {"leader", "painter", `{"value":` + large + `}`, true},
		"a leadership without a value":       {"leader", "painter", ``, true},

		"a login":                          {"session", "ann", own, false},
		"an empty login":                   {"session", "ann", `{}`, false},
		"a login that names a process":     {"session", "ann", process, false},
		"a login whose name is like an ID": {"session", id.New(), own, false},
		"a login whose name is a digest":   {"session", digest, `{}`, false},
		"a login under a user's prefix":    {"session", prefix + "ann", `{}`, false},
		"a login with a dot in its name":   {"session", "ann." + id.New(), `{}`, false},
		"an own leader":                    {"leader", "x", own, false},
		"an own leader with a host":        {"leader", "x", `{"host":"a"}`, false},
		"an own leader with a value":       {"leader", "x", `{"value":1,"unit":"m"}`, false},
		"an own leader that is a string":   {"leader", "x", `"ann"`, false},
		"an own leader that is null":       {"leader", "x", `null`, false},
		"a large own leader":               {"leader", "x", `{"cart":` + large + `}`, false},
		"an item of another kind":          {"worker", prefix + id.New(), process, false},
	} {
		r := &api.Resource{
			Kind: c.kind, Annotations: api.Annotations{Name: c.name}, Payload: jsonvalue.Wrap([]byte(c.value)), TTL: types.DurationProto(time.Hour),
		}
		isLeadership := c.isHeld && strings.EqualFold(c.kind, "leader")
		if kinds.EndsWithRestore(r) != c.isHeld || kinds.IsLeadership(r) != isLeadership {
			t.Errorf("%s: it ends with a restore: %v, and is a leadership: %v", name, kinds.EndsWithRestore(r), kinds.IsLeadership(r))
		}

		r.TTL = nil
		if kinds.EndsWithRestore(r) {
			t.Errorf("%s: it ends with a restore, although it does not expire", name)
		}
	}
}
