package httpapi_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"holdfast/api/holdfast"
	"holdfast/internal/manager/handlers/httpapi"
	"holdfast/manager"
)

// pages returns the entries of all pages, and calls between after each page.
func (c caller) pages(path string, between func()) (entries []string) {
	for token := ""; ; between() {
		var page struct {
			Continue string
			Items    []struct{ Name string }
			Changes  []struct{ Action string }
		}
		if err := json.Unmarshal([]byte(c.do("GET "+path+token, "").want(200).body), &page); err != nil {
			c.t.Fatal(err)
		}
		entries = append(entries, fmt.Sprint(page.Items, page.Changes))
		if page.Continue == "" {
			return entries
		}
		token = "&continue=" + page.Continue
	}
}

func TestLists(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	for name, tier := range map[string]string{"a/3": "front", "a/1": "front", "a/2": "back", "b": "front"} {
		f.do("PUT "+widgets+"/"+name, `{"value": 1, "labels": {"tier": "`+tier+`"}}`).want(201)
	}
	before := f.do("PUT /v1/resources/gadget/a/4", `{"value": 1}`).want(201)
	for _, c := range []struct {
		query, want string
		between     func()
	}{
		{"?prefix=a/", "[{a/1} {a/2} {a/3}] []", nil},
		{"?selector=tier%3Dfront", "[{a/1} {a/3} {b}] []", nil},
		{"?selector=.kind%3Dgadget", "[] []", nil},
		{"?limit=3", "[{a/1} {a/2} {a/3}] [], [{b}] []", func() { f.do("DELETE "+widgets+"/b", "").want(204) }},
		{"?prefix=b", "[] []", nil},
		{"?limit=2&revision=" + before.revision(), "[{a/1} {a/2}] [], [{a/3} {b}] []", func() {}},
	} {
		if got := strings.Join(f.pages(widgets+c.query, c.between), ", "); got != c.want {
			t.Errorf("%s: got %s, want %s", c.query, got, c.want)
		}
	}
}

func TestThePast(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	first := f.do("PUT "+door, `{"value": "red"}`).want(201)
	f.do("PUT "+door, `{"value": "blue"}`, "Holdfast-Message: 100% blüe").want(200)
	f.do("DELETE "+door, "").want(204)
	f.do("GET "+door+"?revision="+first.revision(), "").want(200, first.body)
	f.do("GET /v1/history/widget/door", "").want(200, `"message":"100% blüe"`, `"actor":`, `"at":"20`, `"value":"red"`)
	got := strings.Join(f.pages("/v1/history/widget/door?limit=2", func() {}), ", ")
	if want := "[] [{remove} {update}], [] [{create}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	f.do("GET /v1/history/gadget/door", "").want(404)
	must(f.client.Cluster().Compact(t.Context(), &holdfast.CompactRequest{}))
	f.do("GET "+door+"?revision="+first.revision(), "").want(410, "OUT_OF_RANGE")
}

func TestWatch(t *testing.T) {
	t.Parallel()
	leader := start(t, manager.Config{})
	follower := leader.follower()
	leader.do("PUT "+door, `{"value": 1, "labels": {"a": "b"}}`).want(201)
	all, selected := leader.watch(""), follower.watch("?initial=true&selector=a%3Db")
	events := all.want("synced")
	for _, e := range selected.want("reset", "present door", "synced")[:2] {
		if e.id != "" {
			t.Errorf("%#v has an ID, so a client would resume without the rest of the list", e)
		}
	}
	leader.do("POST /v1/transactions", `{"writes": [{"op": "put", "kind": "widget", "name": "a", "value": "two\nlines"},
		{"op": "put", "kind": "gadget", "name": "x", "value": 1}, {"op": "put", "kind": "widget", "name": "b", "value": 1},
		{"op": "put", "kind": "widget", "name": "door", "value": 2}]}`).want(200)
	last := leader.do("DELETE "+widgets+"/a", "").want(204)
	changes := []string{"create a", "create b", "update door", "remove a"}
	events = append(events, all.want(changes...)...)
	if left := selected.want("remove door")[0]; !strings.Contains(left.data, `"left":true`) {
		t.Errorf("got %s", left.data)
	}
	for i, e := range events[1:] {
		if isWithin := i < 2; strings.Contains(e.data, `"more":true`) != isWithin {
			t.Errorf("change %d is %s", i, e.data)
		}
	}

	for i, e := range events { // also in the middle of the transaction
		rest := append(slices.Clone(changes[i:]), "synced")
		follower.watch("?initial=true", "Last-Event-ID: "+e.id).want(rest...)
		follower.watch("?after=" + e.id).want(rest...)
	}
	follower.watch("?prefix=d&after="+events[0].id).want("update door", "synced")

	must(leader.client.Cluster().Compact(t.Context(), &holdfast.CompactRequest{}))
	for _, id := range []string{events[0].id, last.revision() + "000"} {
		leader.do("GET /v1/watch/widget", "", "Last-Event-ID: "+id, "Accept: text/event-stream").want(410, "OUT_OF_RANGE", "initial=true")
	}
}

// The description has the endpoints and the parameters that the server has, and no reference leads nowhere.
func TestDescription(t *testing.T) {
	t.Parallel()
	text := start(t, manager.Config{}).do("GET /v1/openapi.json", "").want(200, `"openapi": "3.1.0"`).body
	var d struct {
		Paths      map[string]map[string]json.RawMessage
		Components map[string]map[string]struct{ Name, In string }
	}
	if err := json.Unmarshal([]byte(text), &d); err != nil {
		t.Fatal(err)
	}
	references := regexp.MustCompile(`"#/components/(\w+)/(\w+)"`)
	described := map[string][]string{}
	for path, operations := range d.Paths {
		maps.DeleteFunc(operations, func(method string, _ json.RawMessage) bool { return method == "parameters" })
		for method, operation := range operations {
			var names []string
			for _, r := range references.FindAllStringSubmatch(string(operation), -1) {
				if p := d.Components[r[1]][r[2]]; p.In == "query" {
					names = append(names, p.Name)
				}
			}
			described[strings.ToUpper(method)+" "+path] = names
		}
	}
	if diff := cmp.Diff(httpapi.Endpoints(), described); diff != "" {
		t.Errorf("-served +described:\n%s", diff)
	}
	for _, r := range references.FindAllStringSubmatch(text, -1) {
		if _, exists := d.Components[r[1]][r[2]]; !exists {
			t.Errorf("%s does not exist", r[0])
		}
	}
}
