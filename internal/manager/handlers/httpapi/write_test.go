package httpapi_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client/typed"
	"holdfast/internal/manager/handlers/httpapi"
	"holdfast/internal/manager/server/query"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

func TestItems(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	const exact = `{"n":1766838000123456789,"f":0.10000000000000000001,"s":"<&>"}`
	f.do("GET "+door, "").want(404, `"kind":"NOT_FOUND"`, `"title":"Not Found"`, `"status":404`, "widget/door")
	made := f.do("PUT "+door, `{"labels": {"tier": "front", "n": 1}, "status": 1, "value": `+exact+"}").want(201, exact)
	read := f.do("GET "+door, "").want(200, exact, `"labels":{"n":"1","tier":"front"}`, `"version":"`+made.version()+`"`)
	if read.body != made.body {
		t.Errorf("the PUT has returned %s, and the GET %s", made.body, read.body)
	}
	f.do("HEAD "+door, "").want(200)
	f.do("GET /v1/resources/WIDGET/Door", "", `If-None-Match: W/"`+made.version()+`"`).want(304)
	f.do("PUT "+door, read.body).want(200, `"version":"`+made.version()+`"`)
	f.do("PATCH "+door, `{"value": {}}`).want(200, `"version":"`+made.version()+`"`)
	f.do("PATCH "+door, `{"value": {"s": null, "o": {"a": 1}}, "labels": {"n": null, "b": "c"}, "ttl": "1h"}`).
		want(200, "1766838000123456789", "0.10000000000000000001", `"o":{"a":1}`, `!"s"`, `{"b":"c","tier":"front"}`, `"ttl":"1h0m0s"`)
	f.do("PUT "+door, `{"value": null}`).want(200, `"value":null`, `"status":1`, "!labels", "!ttl")
	f.do("PATCH "+door, `{"status": null}`).want(200, `"value":null`, "!status")
	f.do("DELETE "+door, "").want(204)
	f.do("DELETE "+door, "").want(404)
	f.do("PATCH "+door, "{}").want(404)

	for path, name := range map[string]string{"a/b": "a/b", "a//b": "a//b", "c%2Fd": "c/d", "a/../e": "a/../e"} {
		f.do("PUT "+widgets+"/"+path, `{"value": 1}`).want(201, `"name":"`+name+`"`)
	}
}

// Go programs and gRPC clients share their items with HTTP.
func TestItemsOfOtherClients(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	type widget struct{ Color string }
	table := must(typed.Open[widget](t.Context(), f.client, "widget"))
	f.do("PUT "+door, `{"value": {"Color": "red"}}`).want(201)
	if got := must(table.Get(t.Context(), "door")); got.Value.Color != "red" {
		t.Errorf("a table reads %+v", got)
	}
	for name, payload := range map[string]*types.Any{"bytes": {TypeUrl: "other", Value: []byte{0xff}}, "unmarked": {Value: []byte("[\n1]")}} {
		r := query.Wrap(&api.Resource{Kind: "widget", Annotations: api.Annotations{Name: name}, Payload: payload})
		create := &holdfast.Operation{Op: &holdfast.Operation_Create{Create: r}}
		must(f.client.Objects().Txn(t.Context(), &holdfast.TxnRequest{Operations: []*holdfast.Operation{create}}))
	}
	f.do("GET "+widgets+"/unmarked", "").want(200, `"value":[1]`, "!opaque")
	f.do("PATCH "+widgets+"/bytes", `{"labels": {"a": "b"}}`).want(200, `"opaque":true`, "!value")
	f.do("PATCH "+widgets+"/bytes", `{"value": {"a": 1}}`).want(409, "cannot be patched")
	f.do("PUT "+widgets+"/bytes", `{"value": 1}`).want(200, "!opaque")
}

func TestConditions(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	const body, failed = `{"value": 0}`, `"kind":"OUT_OF_SEQUENCE"`
	f.do("PUT "+door, body, "If-Match: *").want(412, failed)
	first := f.do("PUT "+door, `{"value": 1}`, "If-None-Match: *").want(201)
	f.do("PUT "+door, body, "If-None-Match: *").want(412, failed, "already exists")
	second := f.do("PUT "+door, `{"value": 2}`, first.ifMatch()).want(200)
	for line, body := range map[string]string{"PUT": body, "PATCH": body, "DELETE": "", "GET": ""} {
		f.do(line+" "+door, body, first.ifMatch()).want(412, failed, "version "+second.version())
	}
	f.do("PUT "+door, first.body).want(412, failed) // it has its version
	f.do("GET "+door, "").want(200, `"value":2`)
	f.do("DELETE "+door, "", first.ifMatch()+", "+second.version()).want(204)
}

// No patch is lost, and no write fails, while writers at two managers compete for one item and for creating its kind.
func TestConcurrentWrites(t *testing.T) {
	t.Parallel()
	leader := start(t, manager.Config{})
	managers := []*front{leader, leader.follower()}
	var wanted []string
	together := func(write func(f *front, field string)) {
		var writers sync.WaitGroup
		for i := range 20 {
			writers.Go(func() { write(managers[i%2], fmt.Sprintf(`"f%d":%[1]d`, i)) })
		}
		writers.Wait()
	}
	together(func(f *front, _ string) {
		if a := f.do("PUT "+door, `{"value": {}}`); a.status != http.StatusCreated {
			a.want(200)
		}
	})
	together(func(f *front, field string) { f.do("PATCH "+door, `{"value": {`+field+"}}").want(200, field) })
	for i := range 20 {
		wanted = append(wanted, fmt.Sprintf(`"f%d":%[1]d`, i))
	}
	leader.do("GET "+door, "").want(200, wanted...)
}

func TestIdempotencyKeys(t *testing.T) {
	t.Parallel()
	leader := start(t, manager.Config{})
	follower := leader.follower()
	type request struct {
		line, body string
		headers    []string
		first      answer
	}
	var all []request
	send := func(status int, line, body string, headers ...string) answer {
		headers = append(headers, leader.newKey())
		a := leader.do(line, body, headers...).want(status)
		all = append(all, request{line, body, headers, a})
		if again := follower.do(line, body, headers...); again.status != a.status || again.body != a.body {
			t.Errorf("%s at once: got %d %s, want %d %s", line, again.status, again.body, a.status, a.body)
		}
		return a
	}
	made := send(201, "PUT "+door, `{"value": {"a": 1}}`, "If-None-Match: *")
	send(200, "PUT "+door, `{"value": {"a": 2}, "labels": {"a": "1", "b": "2", "c": "3"}}`, made.ifMatch())
	send(200, "PATCH "+door, `{"value": {"b": 1}}`)
	send(204, "DELETE "+door, "")
	send(200, "POST /v1/transactions", `{"preconditions": [{"kind": "widget", "name": "door", "exists": false}], "writes": [
		{"op": "put", "kind": "widget", "name": "door", "value": 3}, {"op": "put", "kind": "log", "name": "a", "value": 4}]}`)
	last := leader.do("PUT "+door, `{"value": "last"}`).want(200)

	for _, r := range all {
		again := follower.do(r.line, r.body, r.headers...)
		if again.status != r.first.status || again.body != r.first.body || again.revision() != r.first.revision() {
			t.Errorf("%s later: got %d %s, want %d %s", r.line, again.status, again.body, r.first.status, r.first.body)
		}
		key := r.headers[len(r.headers)-1]
		follower.do("PUT "+door, `{"value": "other"}`, key).want(422, `"field":"Idempotency-Key"`)
		follower.do("DELETE "+widgets+"/other", "", key).want(422)
	}
	leader.do("DELETE "+widgets+"/other", "", leader.newKey()).want(404, "widget/other")
	must(leader.client.Cluster().Compact(t.Context(), &holdfast.CompactRequest{}))
	follower.do(all[2].line, all[2].body, all[2].headers...).want(410, "was done at revision "+all[2].first.revision())
	leader.do("GET "+door, "").want(200, last.body)
}

func TestTransactions(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	a := f.do("PUT "+widgets+"/a", `{"value": {"n": 1}}`).want(201)
	b := f.do("PUT "+widgets+"/b", `{"value": 1}`).want(201)
	transact := func(precondition, more string) answer {
		return f.do("POST /v1/transactions", `{"preconditions": [`+precondition+`], "writes": [
			{"op": "patch", "kind": "widget", "name": "a", "value": {"m": 2}},
			{"op": "put", "kind": "log", "name": "x/1", "value": 1},
			{"op": "delete", "kind": "widget", "name": "b"`+more+"}]}", "Content-Type: application/json")
	}
	for _, precondition := range []string{
		`{"kind": "widget", "name": "b", "version": "` + a.version() + `"}`,
		`{"kind": "widget", "name": "b", "exists": false}`,
		`{"kind": "widget", "name": "c", "exists": true}`,
		`{"kind": "widget", "unchangedSince": ` + a.version() + "}",
	} {
		transact(precondition, "").want(412, `"field":"preconditions[0]`)
		transact(precondition, `}, {"op": "delete", "kind": "widget", "name": "c"`).want(412, `"field":"preconditions[0]`)
	}
	transact("", `, "version": `+a.version()).want(412, `"field":"writes[2]"`)
	transact("", `}, {"op": "delete", "kind": "widget", "name": "c"`).want(404, `"field":"writes[3]"`)
	transact("", `}, {"op": "put", "kind": "log", "name": "-", "value": 1`).want(400, `"field":"writes[3].name"`)
	f.do("GET "+widgets, "").want(200, strings.TrimSpace(a.body), strings.TrimSpace(b.body))
	f.do("GET /v1/resources/log", "").want(200, `"items":[]`)

	done := transact(`{"kind": "widget", "prefix": "a", "unchangedSince": "`+a.version()+`"}`, `, "version": "`+b.version()+`"`)
	version := `"version":"` + done.revision() + `"`
	done.want(200, `"items":[{"kind":"widget","name":"a",`+version+`},{"kind":"log","name":"x/1",`+version+`},{"kind":"widget","name":"b"`)
	f.do("GET "+widgets, "").want(200, `{"m":2,"n":1}`, version, `!"b"`)
}

func TestExpiry(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	const renew = "POST /v1/renew/widget/door"
	forever := f.do("PUT "+door, `{"value": 1}`).want(201)
	f.do(renew, "").want(409, "widget/door")
	made := f.do("PATCH "+door, `{"ttl": "1h"}`).want(200)
	f.do(renew, "", forever.ifMatch()).want(412)
	f.do(renew, "", made.ifMatch()).want(200, `{"version":"`+made.version()+`","ttl":"1h0m0s"}`)
	f.do("PATCH "+door, `{"ttl": "1s"}`).want(200)
	testcluster.Wait(t, "the expiry", func(context.Context) error {
		if a := f.do("GET "+door, ""); a.status != http.StatusNotFound {
			return errors.New(a.body)
		}
		return nil
	})
	f.do(renew, "").want(404)
}

func TestBadRequests(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	const put, transact, good = "PUT " + door, "POST /v1/transactions", `{"value": 1}`
	const write = `{"op": "put", "kind": "widget", "name": "a", "value": 1}`
	nested := func(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }
	requiring := func(p string) string {
		return `{"preconditions": [{"kind": "widget", ` + p + `}], "writes": [` + write + "]}"
	}
	for _, c := range []struct {
		line, body, header string
		status             int
		text               string
	}{
		{"GET /", "", "", 404, "/v1/openapi.json"},
		{"GET " + widgets + "/", "", "", 404, "no endpoint"},
		{"POST " + door, good, "", 405, "GET, HEAD, PUT, PATCH, DELETE"},
		{"GET " + widgets + "?selecter=a", "", "", 400, "unknown parameter"},
		{"GET " + widgets + "?prefix=a&prefix=b", "", "", 400, "more than once"},
		{"GET " + widgets + "?prefix=%zz", "", "", 400, "malformed"},
		{"GET " + widgets + "?selector=a+in", "", "", 400, `"field":"selector"`},
		{"GET " + widgets + "?limit=0", "", "", 400, `"field":"limit"`},
		{"GET " + widgets + "?continue=x", "", "", 400, `"field":"continue"`},
		{"GET " + door + "?revision=x", "", "", 400, `"field":"revision"`},
		{"GET " + door + "?revision=999999", "", "", 400, "OUT_OF_RANGE"},
		{"GET " + widgets + "/%ff", "", "", 400, "INVALID"},
		{"GET /v1/watch/widget?selector=a+in", "", "", 400, `"field":"selector"`},
		{"GET /v1/watch/widget?after=1&initial=true", "", "", 400, "cannot be combined"},
		{"GET /v1/watch/widget", "", "Last-Event-ID: 1.x", 400, "Last-Event-ID"},
		{put, "", "", 400, "is not JSON"},
		{put, good + good, "", 400, "is not JSON"},
		{put, "{\"value\": \"\xff\"}", "", 400, "UTF-8"},
		{put, "[]", "", 400, "object is required"},
		{put, `{"color": "red"}`, "", 400, "the valid fields are value"},
		{put, `{"Value": 1}`, "", 400, "unknown field"},
		{put, "{}", "", 400, `"field":"value"`},
		{put, `{"value": 1, "name": "gate"}`, "", 400, "differs"},
		{put, `{"value": 1, "labels": {"a": []}}`, "", 400, `"field":"labels"`},
		{put, `{"value": 1, "ttl": 90}`, "", 400, "with a unit"},
		{put, `{"value": 1, "ttl": "1ms"}`, "", 400, `"field":"ttl"`},
		{put, `{"value": 1, "version": null}`, "", 400, `"field":"version"`},
		{put, `{"value": ` + nested(101) + "}", "", 413, "nested"},
		{put, `{"value": "` + strings.Repeat("x", 1_000_000) + `"}`, "", 413, `"field":"value"`},
		{put, good, "If-Match: ", 400, `"field":"If-Match"`},
		{put, good, "Idempotency-Key: 8e03978e-40d5-43e8", 400, "REVISION.RANDOM"},
		{put, good, "Idempotency-Key: 999999.0123456789abcdef", 400, `"field":"Idempotency-Key"`},
		{put, good, "Holdfast-Message: " + strings.Repeat("x", 2000), 400, `"field":"Holdfast-Message"`},
		{"PUT " + widgets + "/a%20b", good, "", 400, `"field":"name"`},
		{"PUT /v1/resources/a%2Fb/c", good, "", 400, `"field":"kind"`},
		{"PATCH " + door, `{"value": null}`, "", 400, "cannot be removed"},
		{"DELETE " + door, `{"version": 1}`, "", 400, "If-Match"},
		{transact, "{}", "", 400, `"field":"writes"`},
		{transact, `{"writes": [` + write + "]}", "If-Match: *", 400, "preconditions"},
		{transact, `{"writes": [` + write + "," + write + "]}", "", 400, "twice"},
		{transact, `{"writes": [` + strings.Repeat(write+",", 512) + write + "]}", "", 413, `"limit":"512"`},
		{transact, `{"writes": [{"op": "get"}]}`, "", 400, "writes[0].op"},
		{transact, `{"writes": [{"op": "delete", "name": "a"}]}`, "", 400, "writes[0].kind"},
		{transact, `{"writes": [{"op": "delete", "kind": "a", "name": "a", "value": 1}]}`, "", 400, "a delete has only"},
		{transact, requiring(`"name": "a"`), "", 400, "exactly one test"},
		{transact, requiring(`"name": "a", "exists": true, "version": 1`), "", 400, "exactly one test"},
		{transact, requiring(`"name": "a", "unchangedSince": 1`), "", 400, "protects a list"},
	} {
		var headers []string
		if c.header != "" {
			headers = append(headers, c.header)
		}
		f.do(c.line, c.body, headers...).want(c.status, c.text)
	}
	f.do("GET "+widgets, "").want(200, `"items":[]`)
	f.do(put, `{"value": `+nested(100)+"}").want(201)
	f.do(transact, `{"writes": [{"op": "put", "kind": "widget", "name": "a", "value": `+nested(100)+"}]}").want(200)

	// The server answers before the client has sent the body.
	f.http.Transport.(*http.Transport).ExpectContinueTimeout = testcluster.Timeout
	f.do(put, strings.Repeat(" ", httpapi.MaxBody+1), "Expect: 100-continue").want(413, `"limit":"4 MiB"`)
}

func TestHeadersFollowTheRFC(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		const same = `{"value": 1}`
		version := b.do("PUT "+door, same).version()
		for header, status := range map[string]int{
			`If-Match: "abc"`: 412, `If-Match: "a,b", W/"` + version + `",`: 200, `If-None-Match: "abc"`: 200,
			"If-Match: ,": 400, `If-None-Match: ""`: 400, `If-None-Match: "*"`: 400, "Content-Range: bytes 0-10/99": 400,
			"Content-Encoding: utf-8": 200, "Content-Type: application/x-www-form-urlencoded": 200,
		} {
			if got := b.do("PUT "+door, same, header); got.status != status {
				t.Errorf("%s: got %d %s, want %d", header, got.status, got.body, status)
			}
		}

		b.do("PUT "+door, "\x1f\x8b", "Content-Encoding: gzip").want(415)
		b.do("PATCH "+door, "[]", "Content-Type: application/json-patch+json").want(415)
		b.do("GET "+widgets, `{"prefix": "x"}`).want(400, "prefix")
		b.do("GET "+widgets, "{}").want(200)
		if allowed := b.do("POST "+door, "").want(405).header.Get("Allow"); allowed != "GET, HEAD, PUT, PATCH, DELETE" {
			t.Errorf("it allows %s", allowed)
		}
	})
}

func TestLoneSurrogates(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *bubble) {
		b.do("PUT "+door, `{"value": {"a": "\ud83d"}}`).want(201)
		b.do("PATCH "+door, `{"value": {"b": "\udc00"}}`).want(200, `{"a":"\ud83d","b":"\udc00"}`)
		b.do("PATCH "+door, `{"labels": {"a": "\ud83d"}}`).want(400, "surrogate")
	})
}
