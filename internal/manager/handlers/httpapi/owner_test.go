package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"holdfast/manager"
)

const house = widgets + "/house"

// startWithHouse returns a manager that has the item house.
func startWithHouse(t *testing.T) *front {
	f := start(t, manager.Config{})
	f.do("PUT "+house, `{"value": 1}`).want(201, `"meta":{"item":"widget/house","generation":1}`)
	return f
}

func TestMeta(t *testing.T) {
	t.Parallel()
	f := startWithHouse(t)

	const meta = `"owner":"widget/house","finalizers":["cloud"]}`
	made := f.do("PUT "+door, `{"value": 1, "owner": "widget/house", "finalizers": ["cloud"]}`).want(201, `"generation":1,`+meta)
	f.do("PUT "+door, made.body).want(200, made.body)
	f.do("GET "+door, made.body).want(200, made.body)
	f.do("PATCH "+door, `{"status": 1, "meta": {"owner": null}}`).want(200, `"generation":1,`+meta)
	f.do("PUT "+door, `{"value": 2}`).want(200, `"generation":2,`+meta)
	f.do("GET "+widgets+"?selector=.owner=widget/house", "").want(200, meta)
	f.do("GET /v1/history/widget/door", "").want(200, meta)

	// A copy gets neither the owner nor the finalizers.
	f.do("PUT "+widgets+"/copy", `{"value": 1, "meta": {"generation": 9, `+meta+`}`).want(201, `"generation":1}`)
	f.do("POST /v1/transactions", `{"writes": [{"op": "put", "kind": "widget", "name": "copy", "value": 1, "meta": {`+meta+`}]}`).
		want(200, "!meta")
	f.do("GET "+widgets+"/copy", "").want(200, `"generation":1}`)

	f.do("PATCH "+door, `{"owner": null}`).want(200, "!owner", "cloud")
	f.do("PUT "+door, `{"value": 2, "finalizers": []}`).want(200, "!finalizers")
}

func TestDeleteThatWaits(t *testing.T) {
	inBubble(t, func(t *testing.T, b *bubble) {
		b.do("PUT "+door, `{"value": "oak", "finalizers": ["cloud"]}`).want(201)
		plain, detailed := b.watch(""), b.watch("?previous=true")
		plain.want("synced")
		detailed.want("synced")

		marked := b.do("DELETE "+door, "", uuidKey).want(202, `"value":"oak"`, `"generation":2`, `"finalizers":["cloud"]`, "deletedAt")
		b.do("DELETE "+door, "").want(202, marked.body)
		b.do("POST /v1/transactions", `{"writes": [{"op": "delete", "kind": "widget", "name": "door"}]}`).want(200, "deletedAt")
		b.do("PUT "+door, `{"value": 1}`).want(409, "is being deleted")
		b.do("PATCH "+door, `{"finalizers": null}`, marked.ifMatch()).want(200, "deletedAt", "!finalizers")

		events := detailed.want("update door", "update door", "remove door")
		_, previous, _ := strings.Cut(events[2].data, `"previous":`)
		if !strings.Contains(previous, `"value":"oak"`) || strings.Contains(events[1].data, "previous") {
			t.Errorf("with previous=true, the events are %q and %q", events[1].data, events[2].data)
		}
		if removal := plain.want("update door", "update door", "remove door")[2].data; strings.Contains(removal, "oak") {
			t.Errorf("the removal is %s", removal)
		}

		b.do("DELETE "+door, "", uuidKey).want(202, marked.body)
		b.do("DELETE "+door, "").want(404)
	})
}

func TestDeleteItemsThatWait(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *bubble) {
		// The items that wait fill more than a batch, so one of them is the last of its batch.
		for batch := range 2 {
			var writes []string
			for i := range 300 {
				writes = append(writes, fmt.Sprintf(`{"op": "put", "kind": "widget", "name": "a%d-%d", "value": 1, "finalizers": ["cloud"]}`, batch, i))
			}
			b.do("POST /v1/transactions", `{"writes": [`+strings.Join(writes, ",")+`]}`).want(200)
		}
		b.do("PUT "+door, `{"value": 1}`).want(201)

		first := b.do("DELETE "+widgets+"?all=true", "", uuidKey).want(200, `"deleted":1,"deleting":600}`)
		b.do("DELETE "+widgets+"?all=true", "").want(200, `"revision":"`+first.revision()+`","deleted":0,"deleting":600}`)
	})
}

func TestRenewalWithOwner(t *testing.T) {
	t.Parallel()
	f := startWithHouse(t)
	const renew, body = "POST /v1/renew/widget/door", `{"value": 1, "ttl": "1h", "owner": "widget/house"}`
	made := f.do("PUT "+door, body).want(201, "meta")

	f.do(renew, body).want(200)
	f.do(renew, made.body).want(200)
	f.do(renew, `{"owner": "widget/shed"}`).want(400, `"field":"owner"`)
	f.do(renew, `{"finalizers": ["cloud"]}`).want(400, `"field":"finalizers"`)
}

func TestBadOwnersAndFinalizers(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *bubble) {
		for _, owner := range []string{`""`, `1`, `"house"`} {
			b.do("PUT "+door, `{"value": 1, "owner": `+owner+`}`).want(400, `"field":"owner"`)
		}
		for _, finalizers := range []string{`"cloud"`, `[1]`, `[null]`, `["a b"]`, `[` + strings.Repeat(`"",`, 1000) + `""]`} {
			b.do("PUT "+door, `{"value": 1, "finalizers": `+finalizers+`}`).want(400, `"field":"finalizers`)
		}

		const transact, write = "POST /v1/transactions", `"kind": "widget", "name": "door", "owner": "widget/nowhere"`
		b.do(transact, `{"writes": [{"op": "put", "value": 1, `+write+`}]}`).want(409, `"field":"writes[0].owner"`)
		b.do(transact, `{"writes": [{"op": "delete", `+write+`}]}`).want(400, "a delete has only")
		b.do("GET /v1/watch/widget?previous=maybe", "").want(400, `"field":"previous"`)
	})
}
