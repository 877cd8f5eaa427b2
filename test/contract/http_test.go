package contract

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"time"

	"holdfast/errkind"
	"holdfast/internal/ca"
)

type object = map[string]any

type httpDoor struct {
	c    *cluster
	http *http.Client
}

func openHTTP(c *cluster, b ca.Bundle) door {
	transport := &http.Transport{TLSClientConfig: tlsOf(b)}
	c.t.Cleanup(transport.CloseIdleConnections)
	return httpDoor{c, &http.Client{Transport: transport}}
}

// answer has the fields of all answers.
type answer struct {
	ID, Kind, Name, TTL, Session, Detail, Action string

	Version       uint64 `json:"version,string"`
	Value, Status json.RawMessage
	Labels        map[string]string
	Item          *answer
	Items         []answer
	Meta          struct {
		Owner, DeletedAt string
		Finalizers       []string
	}
}

func (d httpDoor) open(line string, body object, key string) (io.ReadCloser, error) {
	var data []byte
	if body != nil {
		data = must(json.Marshal(body))
	}
	method, path, _ := strings.Cut(line, " ")
	request := must(http.NewRequestWithContext(d.c.context(), method, "https://"+d.c.http+"/v1/"+path, bytes.NewReader(data)))
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}

	response, err := d.http.Do(request)
	switch {
	case err != nil:
		return nil, err
	case response.StatusCode >= http.StatusBadRequest:
		problem := d.decode(response.Body)
		return nil, errkind.FromInfo(problem.Kind, problem.Detail, nil)
	}
	return response.Body, nil
}

func (d httpDoor) decode(body io.ReadCloser) (a answer) {
	if data := must(io.ReadAll(body)); len(data) > 0 {
		d.c.ok(json.Unmarshal(data, &a))
	}
	d.c.ok(body.Close())
	return a
}

func (d httpDoor) call(line string, body object, key string) (answer, error) {
	response, err := d.open(line, body, key)
	if err != nil {
		return answer{}, err
	}
	return d.decode(response), nil
}

func (i item) path() string { return "/" + i.kind + "/" + i.name }

func (i item) fields() object {
	o := object{"kind": i.kind, "name": i.name, "value": json.RawMessage(i.value)}
	if i.ttl != 0 {
		o["ttl"] = i.ttl.String()
	}
	if i.session != "" {
		o["session"] = i.session
	}
	if i.owner != "" {
		o["owner"] = i.owner
	}
	if i.finalizers != "" {
		o["finalizers"] = i.finalizerList()
	}
	if i.seat != "" {
		o["labels"] = i.labels()
	}
	if i.status != "" {
		o["status"] = json.RawMessage(i.status)
	}
	if i.version != 0 {
		o["version"] = i.version
	}
	return o
}

func (d httpDoor) get(kind, name string) (item, error) {
	a, err := d.call("GET resources/"+kind+"/"+name, nil, "")
	return item{
		kind, name, string(a.Value), must(time.ParseDuration(cmp.Or(a.TTL, "0"))), a.Session, a.Version,
		a.Meta.Owner, strings.Join(a.Meta.Finalizers, ","), a.Meta.DeletedAt != "", a.Labels["seat"], string(a.Status),
	}, err
}

func (d httpDoor) list(kind, prefix string) ([]string, error) {
	return d.names(kind + "?prefix=" + prefix)
}

func (d httpDoor) where(selector string) ([]string, error) {
	return d.names("widget?selector=" + selector)
}

func (d httpDoor) names(query string) (names []string, _ error) {
	a, err := d.call("GET resources/"+query, nil, "")
	for _, i := range a.Items {
		names = append(names, i.Name)
	}
	return names, err
}

func (d httpDoor) create(i item, g guard) error {
	all := []object{{"kind": i.kind, "name": i.name, "exists": false}}
	switch {
	case g.session != "":
		all = append(all, object{"session": g.session})
	case g.other != nil:
		all = append(all, object{"kind": g.other.kind, "name": g.other.name, "version": g.other.version})
	case g.unchanged != nil:
		all = append(all, object{"kind": g.unchanged.kind, "prefix": g.unchanged.name, "unchangedSince": g.unchanged.version})
	}

	write := i.fields()
	write["op"] = "put"
	return errorOf(d.call("POST transactions", object{"preconditions": all, "writes": []object{write}}, g.key))
}

func (d httpDoor) update(i item) error {
	return errorOf(d.call("PUT resources"+i.path(), i.fields(), ""))
}

func (d httpDoor) remove(i item) error {
	write := object{"op": "delete", "kind": i.kind, "name": i.name, "version": i.version}
	return errorOf(d.call("POST transactions", object{"writes": []object{write}}, ""))
}

func (d httpDoor) renew(i item) error {
	return errorOf(d.call("POST renew"+i.path(), object{"version": i.version}, ""))
}

func (d httpDoor) watch(kind, prefix string, after uint64, n int) (changes []string, _ error) {
	stream, err := d.open(fmt.Sprintf("GET watch/%s?prefix=%s&after=%d", kind, prefix, after), nil, "")
	if err != nil {
		return nil, err
	}

	lines := bufio.NewScanner(stream)
	for len(changes) < n && lines.Scan() {
		var change answer
		data, isData := strings.CutPrefix(lines.Text(), "data: ")
		if isData && json.Unmarshal([]byte(data), &change) == nil && change.Item != nil {
			changes = append(changes, change.Action+" "+change.Item.Name)
		}
	}
	return changes, cmp.Or(lines.Err(), stream.Close())
}

func (d httpDoor) startSession(election string) (string, error) {
	body := object{"ttl": "1h"}
	if election != "" {
		body["election"] = election
	}

	a, err := d.call("POST sessions", body, "")
	return a.ID, err
}

func (d httpDoor) endSession(id string) error { return errorOf(d.call("DELETE sessions/"+id, nil, "")) }

func (d httpDoor) amend(i item) error {
	patch := object{"owner": nil, "finalizers": nil}
	maps.Copy(patch, i.fields())
	return errorOf(d.call("PATCH resources"+i.path(), patch, ""))
}

func (d httpDoor) delete(i item) (bool, error) {
	a, err := d.call("DELETE resources"+i.path(), nil, "")
	return err == nil && a.Meta.DeletedAt == "", err
}

func (d httpDoor) transact(created, deleted []item) error {
	var writes []object
	for _, i := range created {
		write := i.fields()
		write["op"] = "put"
		writes = append(writes, write)
	}
	for _, i := range deleted {
		writes = append(writes, object{"op": "delete", "kind": i.kind, "name": i.name})
	}
	return errorOf(d.call("POST transactions", object{"writes": writes}, ""))
}

func (d httpDoor) setSchema(schema string, force bool) error {
	var body object
	d.c.ok(json.Unmarshal([]byte(schema), &body))
	return errorOf(d.call(fmt.Sprint("PUT schemas/widget?force=", force), body, ""))
}

func (d httpDoor) put(i item) error { return d.update(i) }

func (d httpDoor) duplicate(from, to string) error {
	var answer object
	body := must(d.open("GET resources/widget/"+from, nil, ""))
	d.c.ok(cmp.Or(json.NewDecoder(body).Decode(&answer), body.Close()))

	answer["name"] = to
	delete(answer, "version")
	return errorOf(d.call("PUT resources/widget/"+to, answer, ""))
}

func (d httpDoor) index(unique bool) error {
	return errorOf(d.call("PUT indexes/widget/seat", object{"unique": unique}, ""))
}
