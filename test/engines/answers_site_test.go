package engines

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/events"

	"holdfast/test/testcluster"
)

// socketKind says which program answers at a socket.
type socketKind string

const (
	atStock    socketKind = "stock swarm"
	atEngine   socketKind = "manager engine"
	atManagerd socketKind = "managerd"
)

// answers holds the fields of the answers at one socket. The keys are paths such as "GET /services [web].Spec.Name", and the values JSON.
type answers map[string]string

// askedSite is a cluster of one machine that records its answers. Requests and answers have <NAME> in place of the ID of an object.
type askedSite struct {
	*site
	kind    socketKind
	version string // of the API; it is the engine's at every socket
	client  *http.Client
	ids     map[string]string // by placeholder
	answers answers
	events  io.Reader

	outsider *engine // on a second machine; it is in no swarm
	addr     string  // at which it can join
}

func newAskedSite(t *testing.T, kind socketKind) *askedSite {
	t.Helper()
	machines := testcluster.NewMachines(t, 2)
	ip := machines[0].IP
	s := &askedSite{site: newSite(t, machines), kind: kind, addr: ip + ":2377", answers: answers{}}
	s.outsider = s.engines[1]
	if kind == atStock {
		s.engines[0].must("swarm", "init", "--advertise-addr", ip)
	} else {
		newManagersWith(t, machines[:1], s.managerFlags())
		s.awaitAPI()
		s.engines[0].must("swarm", "join", "--listen-addr", ip+":2378", "--token", s.docker("swarm join-token -q manager"), s.addr)
	}
	if kind == atEngine {
		s.addr = ip + ":2378"
	}
	if kind != atManagerd {
		s.dir = s.engines[0].dir
	}
	s.client = clientAt(t, s.dir)
	testcluster.Wait(t, "one node that leads", func(context.Context) error {
		const format = "{{.Status}} {{.ManagerStatus}} {{len .EngineVersion | lt 0}}"
		if out, err := (&engine{dir: s.dir}).docker("node", "ls", "--format", format); out != "Ready Leader true" {
			return cmp.Or(err, fmt.Errorf("the nodes are %q", out))
		}
		return nil
	})
	s.version = s.engines[0].apiVersion()
	s.ids = map[string]string{"<worker1>": s.engines[0].node(), "<ingress>": s.docker("network inspect --format {{.ID}} ingress")}
	return s
}

// clientAt returns a client of the API whose socket is in a directory.
func clientAt(t *testing.T, dir string) *http.Client {
	c := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", dir+"/docker.sock")
	}}}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

// at returns a site that sends its requests to an engine, and records the answers with those of s.
func (s *askedSite) at(e *engine) *askedSite {
	other := *s
	other.client = clientAt(s.t, e.dir)
	return &other
}

// isCurrent reports whether the engine has version 28 or later.
func (s *askedSite) isCurrent() bool { return s.version >= "1.48" }

// open sends a request such as "GET /services".
func (s *askedSite) open(ctx context.Context, line, body string) *http.Response {
	s.t.Helper()
	for name, id := range s.ids {
		line, body = strings.ReplaceAll(line, name, id), strings.ReplaceAll(body, name, id)
	}
	method, path, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(ctx, method, "http://docker/v"+s.version+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	reply, err := s.client.Do(request)
	if err != nil {
		s.t.Fatalf("%s: %s: %v", s.kind, line, err)
	}
	return reply
}

// send returns the status and the JSON of an answer. A path that ends with "version=" gets the current version of its object.
func (s *askedSite) send(line, body string) (status int, answer any) {
	s.t.Helper()
	versioned := line
	if strings.HasSuffix(line, "version=") {
		path, _, _ := strings.Cut(strings.TrimPrefix(line, "POST "), "/update?")
		_, o := s.send("GET "+path, "")
		versioned += text(o, "Version", "Index")
	}
	reply := s.open(testcluster.Context(s.t, within), versioned, body)
	defer reply.Body.Close() //nolint:errcheck // it is only read
	in := json.NewDecoder(reply.Body)
	in.UseNumber()
	if err := in.Decode(&answer); err != nil && reply.ContentLength != 0 {
		s.t.Fatalf("%s: %s: %v", s.kind, line, err)
	}
	if versioned != line && strings.Contains(text(answer, "message"), "out of sequence") { // the manager has written a status meanwhile
		return s.send(line, body)
	}
	return reply.StatusCode, answer
}

// text returns the value at a path in a JSON document, or "".
func text(v any, path ...string) string {
	for _, key := range path {
		o, _ := v.(map[string]any)
		v = o[key]
	}
	if v == nil {
		return ""
	}
	return fmt.Sprint(v)
}

// change sends a request that must succeed, and records the answer.
func (s *askedSite) change(name, line, body string) {
	s.t.Helper()
	status, answer := s.send(line, body)
	if status >= http.StatusBadRequest {
		s.t.Fatalf("%s: %s %s: %d %v", s.kind, line, name, status, answer)
	}
	if id := text(answer, "ID") + text(answer, "Id"); id != "" {
		s.ids["<"+name+">"] = id
	}
	s.record(line+" "+name, status, answer)
}

// read records the answer to a GET request, in place of an earlier one.
func (s *askedSite) read(path string) {
	s.t.Helper()
	status, answer := s.send("GET "+path, "")
	if path == "/info" { // the rest describes the engine
		all, _ := answer.(map[string]any)
		answer = map[string]any{"Swarm": all["Swarm"]}
	}
	if list, ok := answer.([]any); ok {
		answer = s.byName(list)
	}
	s.record("GET "+path, status, answer)
}

// byName turns a list of objects into a map. Tasks are named after their service, and numbered by slot and age.
func (s *askedSite) byName(list []any) map[string]any {
	created := func(o any) time.Time {
		at, _ := time.Parse(time.RFC3339Nano, text(o, "CreatedAt"))
		return at
	}
	slices.SortFunc(list, func(a, b any) int {
		return cmp.Or(cmp.Compare(text(a, "Slot"), text(b, "Slot")), created(a).Compare(created(b)))
	})
	named, tasks := map[string]any{}, map[string]int{}
	for _, o := range list {
		name := cmp.Or(text(o, "Name"), text(o, "Spec", "Name"), text(o, "Description", "Hostname"))
		if service := text(o, "ServiceID"); service != "" {
			tasks[service]++
			name = fmt.Sprint(strings.Trim(s.masked(service), "<>"), "#", tasks[service])
		}
		named["["+name+"]"] = o
	}
	return named
}

func (s *askedSite) record(request string, status int, answer any) {
	maps.DeleteFunc(s.answers, func(at, _ string) bool { return strings.HasPrefix(at, request+" ") })
	s.answers[request+" status"] = fmt.Sprint(status)
	s.flatten(request+" ", answer)
}

var (
	// randomField matches the fields whose values differ between any two swarms. They are only compared with their zero values.
	randomField = regexp.MustCompile(`\.(Version\.Index|JobIteration\.Index|PID|TrustRoot|CertIssuer\w+|JoinTokens\.\w+)$`)
	// randomText matches IDs, times other than the zero time, and the addresses of machines and of what is attached to a network.
	randomText = regexp.MustCompile(`\b([0-9a-z]{25}|[0-9a-f]{64})\b|\b2\d{3}-\d\d-\d\dT[\d:.]+Z|\b(\d+\.){3}([2-9]|\d\d+)\b`)
)

// flatten records each value of a document, including null and empty objects and lists.
func (s *askedSite) flatten(at string, v any) {
	if o, ok := v.(map[string]any); ok && len(o) > 0 {
		for key, part := range o {
			s.flatten(strings.Replace(at+"."+key, " .[", " [", 1), part)
		}
		return
	}
	if list, ok := v.([]any); ok && len(list) > 0 {
		for i, part := range list {
			s.flatten(fmt.Sprintf("%s[%d]", at, i), part)
		}
		return
	}
	value := fmt.Sprint(v)
	if _, isText := v.(string); isText {
		value = `"` + s.masked(value) + `"`
	}
	if randomField.MatchString(at) && value != "0" && value != `""` {
		value = "*"
	}
	s.answers[at] = value
}

func (s *askedSite) masked(value string) string {
	for name, id := range s.ids {
		value = strings.ReplaceAll(value, id, name)
	}
	return randomText.ReplaceAllString(value, "*")
}

// watch subscribes to the events of the swarm.
func (s *askedSite) watch() {
	s.t.Helper()
	ctx := testcluster.Context(s.t, 10*within)
	reply := s.open(ctx, "GET /events?"+filter("scope", "swarm"), "") //nolint:bodyclose // the stream ends with the context
	s.events = reply.Body
}

// countEvents records how often each event was sent since the call of watch. It creates a config, whose event marks the end.
func (s *askedSite) countEvents() {
	s.t.Helper()
	s.change("last", "POST /configs/create", `{"Name":"last","Data":"YQ=="}`)
	counts := map[string]int{}
	for in := json.NewDecoder(s.events); ; {
		var m events.Message
		if err := in.Decode(&m); err != nil {
			s.t.Fatalf("%s: events: %v", s.kind, err)
		}
		if m.Actor.ID == s.ids["<last>"] {
			return
		}
		attributes := strings.TrimPrefix(fmt.Sprint(m.Actor.Attributes), "map")
		at := s.masked(fmt.Sprintf("event %s %s %s %s", m.Type, m.Action, m.Actor.ID, attributes))
		counts[at]++
		s.answers[at] = fmt.Sprint(counts[at])
	}
}
