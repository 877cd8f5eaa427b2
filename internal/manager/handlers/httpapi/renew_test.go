package httpapi_test

import (
	"strings"
	"testing"

	"holdfast/manager"
)

// A client may send what it has at hand. Only a body that asks for more than a renewal is refused.
func TestBodiesOfRenewals(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	const renew = "POST /v1/renew/widget/door"
	session := f.do("POST /v1/sessions", `{"ttl": "1h"}`).want(201).id()
	put := `{"value": {"a": 1, "b": 2}, "labels": {"floor": 1}, "status": "up", "ttl": "60m", "session": "` + session + `"}`
	made := f.do("PUT "+door, put).want(201)

	for name, c := range map[string]struct {
		body   string
		status int
		field  string
	}{
		"the body of the PUT":        {put, 200, ""},
		"the answer of the PUT":      {made.body, 200, ""},
		"the answer of a GET":        {f.do("GET "+door, "").body, 200, ""},
		"the answer of a renewal":    {f.do(renew, "").body, 200, ""},
		"the value in another order": {`{"value": {"b": 2, "a": 1}}`, 200, ""},
		"fields that are null":       {`{"value": null, "labels": null, "status": null, "session": null, "ttl": null}`, 200, ""},
		"an item that is not JSON":   {`{"kind": "widget", "name": "door", "opaque": true}`, 200, ""},
		"an empty array":             {`[]`, 200, ""},
		"another ttl":                {strings.Replace(put, "60m", "2h", 1), 400, "ttl"},
		"another value":              {`{"value": {"a": 1}}`, 400, "value"},
		"another status":             {`{"status": "down"}`, 400, "status"},
		"another label":              {`{"labels": {"floor": "2"}}`, 400, "labels"},
		"another session":            {`{"session": "other"}`, 400, "session"},
		"another name":               {strings.Replace(made.body, "door", "gate", 1), 400, "name"},
		"a misspelled field":         {`{"TTL": "2h"}`, 400, ""},
	} {
		got := f.do(renew, c.body)
		if got.status != c.status || (c.field != "" && !strings.Contains(got.body, `"field":"`+c.field+`"`)) {
			t.Errorf("%s: got %d %s, want %d about %q", name, got.status, got.body, c.status, c.field)
		}
	}
	f.do("GET "+door, "").want(200, made.body)
}

func TestRenewalsWithEarlierCopies(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	const renew, put = "POST /v1/renew/widget/door", `{"value": 1, "ttl": "1h", "status": "new"}`
	made := f.do("PUT "+door, put).want(201)

	// A controller that reports a status does not take the item from its holder. An explicit condition is still exact.
	f.do("PATCH "+door, `{"status": "seen"}`).want(200)
	f.do(renew, made.body).want(200)
	f.do(renew, made.body, made.ifMatch()).want(412)
	f.do(renew, `{"version": "`+made.version()+`"}`).want(412)

	for _, change := range []string{`{"value": 2}`, `{"labels": {"owner": "other"}}`, `{"ttl": "2h"}`} {
		f.do("PATCH "+door, change).want(200)
		f.do(renew, made.body).want(412)
		f.do("PUT "+door, put).want(200)
	}

	// The same content under the same name is another item.
	f.do("DELETE "+door, "").want(204)
	f.do("PUT "+door, put).want(201)
	f.do(renew, made.body).want(412)

	// Any change ends a leadership.
	const leader = "/leader/painter"
	f.do("POST /v1/sessions", `{"ttl": "1h", "election": "painter"}`).want(201)
	held := f.do("GET /v1/resources"+leader, "").want(200)
	f.do("PATCH /v1/resources"+leader, `{"status": "seen"}`).want(200)
	f.do("POST /v1/renew"+leader, held.body).want(412)
}

func TestBodiesOfSessionRenewals(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	const campaign = `{"ttl": "1h", "election": "painter", "value": {"port": 80}}`
	won := f.do("POST /v1/sessions", campaign).want(201)

	for body, status := range map[string]int{
		campaign: 200, won.body: 200, `{"ttl": "60m"}`: 200,
		`{"ttl": "2h"}`: 400, `{"id": "other"}`: 400, `{"election": "other"}`: 400, `{"value": {"port": 81}}`: 400, `{"revision": "1"}`: 400,
	} {
		if got := f.do("POST /v1/sessions/"+won.id()+"/renew", body); got.status != status {
			t.Errorf("%s: got %d %s, want %d", body, got.status, got.body, status)
		}
	}
}

func TestBodiesOfReads(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		const put = `{"value": 1, "labels": {"floor": "1"}, "ttl": "1h"}`
		made := b.do("PUT "+door, put).want(201)

		for _, c := range []struct {
			line, body string
			status     int
		}{
			{"GET " + door, put, 200},
			{"GET " + door, made.body, 200},
			{"GET " + door, `{"kind": "Widget", "name": "door"}`, 200},
			{"GET /v1/history/widget/door", made.body, 200},
			{"GET " + widgets + "?prefix=d&limit=5", `{"kind": "widget", "prefix": "d", "limit": 5}`, 200},
			{"GET " + door, `{"name": "gate", "value": 1}`, 400},
			{"GET " + door, `{"version": "1"}`, 400},
			{"GET " + door, `{"ttl": "2h"}`, 400},
			{"GET " + door, `{"revision": "1", "value": 1}`, 400},
			{"GET " + widgets, put, 400},
			{"GET " + widgets, `{"name": "door"}`, 400},
			{"GET " + widgets + "?prefix=d", `{"prefix": "g"}`, 400},
			{"DELETE " + widgets + "?all=true", `{"prefix": "g"}`, 400},
		} {
			if got := b.do(c.line, c.body); got.status != c.status {
				t.Errorf("%s with %s: got %d %s, want %d", c.line, c.body, got.status, got.body, c.status)
			}
		}
	})
}
