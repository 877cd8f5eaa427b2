package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"

	"holdfast/api"
	"holdfast/client/typed"
	"holdfast/internal/testsupport/prereq"
	"holdfast/manager"
)

const uuidKey = `Idempotency-Key: "5b0c7a52-91de-4c1b-a7e3-20f6d84b9c11"`

func (a answer) id() string {
	var session struct{ ID string }
	if err := json.Unmarshal([]byte(a.body), &session); err != nil {
		a.t.Fatal(err)
	}
	return session.ID
}

func fenced(session string) string {
	return `{"preconditions": [{"session": "` + session + `"}], "writes": [{"op": "put", "kind": "widget", "name": "gate", "value": 1}]}`
}

func TestSessions(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	started := f.do("POST /v1/sessions", `{"ttl": "1h"}`, uuidKey).want(201)
	f.do("POST /v1/sessions", `{"ttl": "1h"}`, uuidKey).want(201, started.body)
	path := started.header.Get("Location")
	f.do("POST "+path+"/renew", "").want(200, started.body)

	// A write that does not name the session keeps it, and says so.
	joins := fmt.Sprintf(`{"value": 1, "session": %q}`, started.id())
	f.do("PUT "+door, joins).want(201)
	f.do("PUT "+door, `{"value": 2}`).want(200, started.id())
	f.do("PUT "+widgets+"/kept", joins).want(201)
	f.do("PATCH "+widgets+"/kept", `{"session": null}`).want(200, "!session")

	key := f.newKey()
	for range 2 {
		f.do("DELETE "+path, "", key).want(204)
	}
	f.do("GET "+widgets, "").want(200, "kept", "!door")
	f.do("DELETE "+path, "").want(404, "has ended")
	f.do("POST "+path+"/renew", "").want(404, "has ended")
	f.do("POST /v1/transactions", fenced(started.id())).want(412, "has ended", `"field":"preconditions[0]"`)

	for _, body := range []string{"", `{"ttl": 5}`, `{"ttl": "1ms"}`, `{"ttl": "1h", "election": ""}`, `{"ttl": "1h", "election": null}`} {
		f.do("POST /v1/sessions", body).want(400)
	}
	f.do("PUT "+door, `{"value": 1, "session": ""}`).want(400)
	f.do("POST /v1/transactions", fenced("")).want(400)
}

func TestCopiesDoNotJoinTheSession(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	session := f.do("POST /v1/sessions", `{"ttl": "1h"}`).want(201).id()
	f.do("PUT "+door, fmt.Sprintf(`{"value": 1, "session": %q}`, session)).want(201)

	var copied map[string]any
	if err := json.Unmarshal([]byte(f.do("GET "+door, "").want(200).body), &copied); err != nil {
		t.Fatal(err)
	}
	for _, field := range []string{"kind", "name", "version"} {
		delete(copied, field)
	}

	const archive = "/v1/resources/archive"
	f.do("PUT "+archive+"/joined", string(must(json.Marshal(copied)))).want(400, "leave out the field session")
	delete(copied, "session")
	f.do("PUT "+archive+"/kept", string(must(json.Marshal(copied)))).want(201, "!session")

	f.do("DELETE /v1/sessions/"+session, "").want(204)
	f.do("GET "+archive, "").want(200, "kept", "!joined")
}

func TestLeadershipIsThatOfGo(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	const campaign = `{"ttl": "1h", "election": "painter", "value": "here"}`
	won := f.do("POST /v1/sessions", campaign, uuidKey).want(201)
	f.do("POST /v1/sessions", campaign, uuidKey).want(201, won.body)
	f.do("POST /v1/sessions", campaign).want(409, "EXISTS")
	leader := must(typed.LeaderOf[string](t.Context(), f.client, "painter"))
	if leader.Value != "here" || fmt.Sprint(leader.Term) != won.revision() {
		t.Errorf("Go sees %+v after %s", leader, won.body)
	}

	key := f.newKey()
	done := f.do("POST /v1/transactions", fenced(won.id()), key).want(200)
	f.do("PATCH /v1/resources/leader/painter", `{"value": {"value": "there"}}`).want(200)
	f.do("POST /v1/transactions", fenced(won.id()), key).want(200, done.body)
	f.do("POST /v1/transactions", fenced(won.id())).want(412, "has ended")
	f.do("POST /v1/sessions/"+won.id()+"/renew", "").want(404)
	f.do("PUT "+door, fmt.Sprintf(`{"value": 1, "session": %q}`, won.id())).want(409, "has ended", `"field":"session"`)
	f.do("POST /v1/sessions", campaign, uuidKey).want(409, "has already ended")
}

// After such a change, the item looks like a program's own. Its former holder must be refused all the same.
func TestOverwrittenLeadershipHasEnded(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	id := f.do("POST /v1/sessions", `{"ttl": "1h", "election": "painter"}`).want(201).id()
	f.do("PUT /v1/resources/leader/painter", `{"value": {"score": 1}, "ttl": "1h"}`).want(200)

	f.do("POST /v1/transactions", fenced(id)).want(412, "has ended")
	f.do("POST /v1/sessions/"+id+"/renew", "").want(404, "has ended")
	f.do("PUT "+door, fmt.Sprintf(`{"value": 1, "session": %q}`, id)).want(409, "has ended")
}

func TestSessionsOfOthersAreHidden(t *testing.T) {
	t.Parallel()
	s := startSecured(t)
	right := api.KindRight{Kind: "widget", Write: true}
	owner, other := s.program("owner", right), s.program("other", right)
	id := owner.do("POST /v1/sessions", `{"ttl": "1h"}`).want(201).id()

	other.do("POST /v1/sessions/"+id+"/renew", "").want(404)
	other.do("DELETE /v1/sessions/"+id, "").want(404)
	other.do("POST /v1/transactions", fenced(id)).want(412)
	other.do("POST /v1/sessions", `{"ttl": "1h", "election": "painter"}`).want(403)
	other.do("GET /v1/watch/widget,gadget", "").want(403)
	owner.do("POST /v1/transactions", fenced(id)).want(200)
}

// An item that is renewed outlives one that was created after it.
func TestWhichWritesRenew(t *testing.T) {
	t.Parallel()
	prereq.Long(t)
	f := start(t, manager.Config{})

	var rows sync.WaitGroup
	defer rows.Wait()
	const put = `{"op": "put", "kind": "widget", "name": "door", "value": 1, "ttl": "10s"}`
	for name, c := range map[string]struct {
		line, body string
		status     int
		renews     bool
	}{
		"the same put":                 {"PUT " + door, `{"value": 1, "ttl": "10s"}`, 200, true},
		"a patch with the same ttl":    {"PATCH " + door, `{"ttl": "10s"}`, 200, true},
		"the same put in a batch":      {"POST /v1/transactions", `{"writes": [` + put + `]}`, 200, true},
		"a put in a batch that fails":  {"POST /v1/transactions", `{"preconditions": [{"session": "x"}], "writes": [` + put + `]}`, 412, false},
		"a put of another version":     {"PUT " + door, `{"value": 1, "ttl": "10s", "version": "1"}`, 412, false},
		"a put of the status":          {"PUT " + door, `{"value": 1, "ttl": "10s", "status": 1}`, 200, false},
		"a patch without a ttl":        {"PATCH " + door, `{"value": 1}`, 200, false},
		"a renewal with the same ttl":  {"POST /v1/renew/widget/door", `{"ttl": "10s"}`, 200, true},
		"a renewal with another ttl":   {"POST /v1/renew/widget/door", `{"ttl": "1h"}`, 400, false},
		"a renewal of another version": {"POST /v1/renew/widget/door", `{"version": "1"}`, 412, false},
	} {
		name = strings.ReplaceAll(name, " ", "-") + ".item"
		own := strings.NewReplacer("door", name)
		w := f.watch("?prefix=" + name)
		w.want("synced")

		rows.Go(func() {
			for _, item := range [][2]string{{"", "10s"}, {".later", "10500ms"}, {".pause", "2s"}} {
				f.do("PUT "+widgets+"/"+name+item[0], `{"value": 1, "ttl": "`+item[1]+`"}`).want(201)
			}
			w.nextRemoval()
			f.do(own.Replace(c.line), own.Replace(c.body)).want(c.status)

			if first := w.nextRemoval(); (first != name) != c.renews {
				t.Errorf("%s has expired first", first)
			}
		})
	}
}

func (w watch) nextRemoval() string {
	for {
		if name, isRemoval := strings.CutPrefix(w.next().String(), "remove "); isRemoval {
			return name
		}
	}
}
