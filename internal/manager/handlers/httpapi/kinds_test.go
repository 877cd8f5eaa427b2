package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
)

func TestWatchOfSeveralKinds(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *bubble) {
		w := b.watch(",Gadget")
		w.want("synced")
		b.do("POST /v1/transactions", `{"writes": [{"op": "put", "kind": "widget", "name": "a", "value": 1},
			{"op": "put", "kind": "other", "name": "b", "value": 1}, {"op": "put", "kind": "gadget", "name": "c", "value": 1}]}`).want(200)
		first := w.want("create a", "create c")[0]
		b.watch(",Gadget", "Last-Event-ID: "+first.id).want("create c", "synced")

		for _, path := range []string{"watch/*", "watch/a,", "watch/a%2Fb", "resources/a,b", "watch/" + strings.Repeat("a,", 64) + "a"} {
			b.do("GET /v1/"+path, "").want(400, `"field":"kind"`)
		}
	})
}

func TestDeleteItems(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *bubble) {
		for batch := range 2 {
			var writes []string
			for i := range 300 {
				writes = append(writes, fmt.Sprintf(`{"op": "put", "kind": "widget", "name": "many/%d-%d", "value": 1}`, batch, i))
			}
			b.do("POST /v1/transactions", `{"writes": [`+strings.Join(writes, ",")+`]}`).want(200)
		}
		for i := range 10 {
			b.do(fmt.Sprint("PUT ", widgets, "/large", i), largeItem("a")).want(201)
		}
		b.do("PUT "+door, `{"value": 1, "labels": {"old": "yes"}}`).want(201)

		for _, query := range []string{"", "?prefix=", "?selector=%20", "?prefix=&selector=old", "?all=false", "?all=true&prefix=a"} {
			b.do("DELETE "+widgets+query, "").want(400)
		}
		b.do("DELETE "+widgets+"?all=true", `{"prefix": "a"}`).want(400)
		b.do("DELETE "+widgets+"?all=true", "", `If-Match: "1"`).want(400)

		// A retry spares what was created since.
		b.do("DELETE "+widgets+"?prefix=many/", "", uuidKey).want(200, `"deleted":600}`)
		b.do("PUT "+widgets+"/many/new", `{"value": 1}`).want(201)
		b.do("DELETE "+widgets+"?prefix=many/", "", uuidKey).want(200, `"deleted":0}`)

		b.do("DELETE "+widgets+"?selector=old", "").want(200, `"deleted":1}`)
		b.do("DELETE "+widgets+"?all=true", "").want(200, `"deleted":11}`)
		b.do("GET "+widgets, "").want(200, `"items":[]`)
	})
}

func TestSchemas(t *testing.T) {
	const path, small = "/v1/schemas/widget", `{"$schema":"http://json-schema.org/draft-07/schema#","maximum":5}`
	inBubble(t, func(_ *testing.T, b *bubble) {
		b.do("GET "+path, "").want(404)
		b.do("PUT "+door, `{"value": 9}`).want(201)
		b.do("PUT "+path, `{"type": "int"}`).want(400, "integer")
		b.do("PUT "+path, small).want(409, "door")
		b.do("PUT "+path+"?force=true", small, uuidKey).want(204)
		b.do("GET "+path, "").want(200, small)
		b.do("GET /v1/kinds", "").want(200, `{"name":"widget","hasSchema":true}`)
		b.do("PUT "+door, `{"value": 8}`).want(400, "maximum")

		b.do("DELETE "+path, "").want(204)
		b.do("PUT "+path+"?force=true", small, uuidKey).want(204)
		b.do("GET /v1/kinds", "").want(200, `"hasSchema":false`)
	})
}
