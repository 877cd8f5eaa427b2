package dockerapi_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// object is a decoded JSON object.
type object = map[string]any

// exchange is a line of a recording. testdata/README.md describes the format.
type exchange struct {
	ID, What string
	Req      struct {
		Method, URI string
		Headers     map[string]string
		Body        json.RawMessage
	}
	Resp struct {
		Status  int
		Headers map[string]string
		Body    any
		Cut     any
	}
}

func readRecording(t *testing.T, name string) (all []exchange) {
	t.Helper()
	for line := range bytes.Lines(must(os.ReadFile("testdata/" + name + ".jsonl"))) {
		var e exchange
		if err := json.Unmarshal(line, &e); err != nil {
			t.Fatalf("%s, line %d: %v", name, len(all)+1, err)
		}
		all = append(all, e)
	}
	return all
}

// player sends recorded requests to a manager. It learns from the answers which of our IDs and versions stand for the recorded ones.
type player struct {
	*front
	ids, versions map[string]string
	created       map[string]bool // names; the recorded swarm had other objects, too
}

func newPlayer(f *front) *player {
	return &player{front: f, ids: map[string]string{}, versions: map[string]string{}, created: map[string]bool{}}
}

var (
	wholeID      = regexp.MustCompile(`\b[a-z0-9]{25}\b`)
	idInURI      = regexp.MustCompile(`(/|%22)([a-z0-9]{5,25})\b`) // or the start of one
	versionInURI = regexp.MustCompile(`\bversion=\d+`)
)

func (p *player) translateURI(uri string) string {
	uri = idInURI.ReplaceAllStringFunc(uri, func(match string) string {
		parts := idInURI.FindStringSubmatch(match)
		for recorded, ours := range p.ids {
			if strings.HasPrefix(recorded, parts[2]) {
				return parts[1] + ours[:len(parts[2])]
			}
		}
		return match
	})
	return versionInURI.ReplaceAllStringFunc(uri, func(match string) string {
		recorded := strings.TrimPrefix(match, "version=")
		return "version=" + cmp.Or(p.versions[recorded], recorded)
	})
}

func (p *player) translateBody(body []byte) string {
	if text, ok := member(decodeBody(body), "text").(string); ok {
		return text
	}
	return wholeID.ReplaceAllStringFunc(string(body), func(id string) string { return cmp.Or(p.ids[id], id) })
}

// play sends a request, and returns how the answer differs from the recorded one.
func (p *player) play(e exchange) error {
	body := strings.NewReader(p.translateBody(e.Req.Body))
	request := must(http.NewRequestWithContext(p.t.Context(), e.Req.Method, p.base+p.translateURI(e.Req.URI), body))
	for name, value := range e.Req.Headers {
		request.Header.Set(name, value)
	}
	reply := must(p.http.Do(request))
	defer reply.Body.Close()
	data := must(io.ReadAll(reply.Body))
	if reply.StatusCode != e.Resp.Status {
		return fmt.Errorf("status %d, recorded %d: %s", reply.StatusCode, e.Resp.Status, data)
	}
	got := decodeBody(data)
	p.learn(e.Resp.Body, got)
	if reply.StatusCode == http.StatusCreated {
		p.created[nameOf(decodeBody(e.Req.Body))] = true
	}

	var differences []string
	if ours, recorded := reply.Header.Get("Content-Type"), e.Resp.Headers["Content-Type"]; ours != recorded {
		differences = append(differences, fmt.Sprintf("content type %q, recorded %q", ours, recorded))
	}
	if reply.StatusCode < http.StatusMultipleChoices {
		differences = append(differences, lacking("", e.Resp.Body, got)...)
	}
	if ours, recorded := p.listed(got), p.listed(e.Resp.Body); e.Resp.Cut == nil && !slices.Equal(ours, recorded) {
		differences = append(differences, fmt.Sprintf("lists %q, recorded %q", ours, recorded))
	}
	if len(differences) > 0 {
		return errors.New(strings.Join(differences, "; "))
	}
	return nil
}

// learn pairs the IDs and versions that stand at the same places of two answers.
func (p *player) learn(recorded, got any) {
	switch recorded := recorded.(type) {
	case object:
		for key, value := range recorded {
			switch ours := member(got, key); {
			case ours == nil:
			case key == "ID" || key == "Id":
				p.ids[fmt.Sprint(value)] = fmt.Sprint(ours)
			case key == "Index":
				p.versions[fmt.Sprint(value)] = fmt.Sprint(ours)
			default:
				p.learn(value, ours)
			}
		}
	case []any:
		if ours, ok := got.([]any); ok {
			for i := range min(len(recorded), len(ours)) {
				p.learn(recorded[i], ours[i])
			}
		}
	}
}

// listed returns the sorted names in a list, of those objects that the recording has created.
func (p *player) listed(body any) (names []string) {
	if list, ok := body.([]any); ok {
		for _, o := range list {
			if name := nameOf(o); name != "" && p.created[name] {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// decodeBody returns a body in the form that recordings have.
func decodeBody(data []byte) (body any) {
	if len(data) > 0 && json.Unmarshal(data, &body) != nil {
		return object{"text": string(data)}
	}
	return body
}

func member(value any, key string) any {
	if o, ok := value.(object); ok {
		return o[key]
	}
	return nil
}

func nameOf(o any) string {
	return fmt.Sprint(cmp.Or[any](member(o, "Name"), member(member(o, "Spec"), "Name"), ""))
}

// lacking returns the places at which the recorded value has something that got lacks, or has with another type.
func lacking(path string, recorded, got any) (places []string) {
	if recorded == nil {
		return nil
	}
	if reflect.TypeOf(recorded) != reflect.TypeOf(got) {
		return []string{fmt.Sprintf("%s is %T", path, got)}
	}
	switch recorded := recorded.(type) {
	case object:
		for _, key := range slices.Sorted(maps.Keys(recorded)) {
			places = append(places, lacking(path+"."+key, recorded[key], member(got, key))...)
		}
	case []any:
		if len(recorded) == 0 {
			return nil
		}
		// The order of a list depends on IDs, so the first recorded element is compared with the most similar of ours.
		places = []string{path + "[] is empty"}
		for i, element := range got.([]any) { //nolint:errcheck // the types are equal
			if these := lacking(path+"[]", recorded[0], element); i == 0 || len(these) < len(places) {
				places = these
			}
		}
	}
	return places
}

func TestLacking(t *testing.T) {
	for _, c := range []struct{ recorded, got, want string }{
		{`{"A":1,"B":null}`, `{"A":2,"C":3}`, ""},
		{`{"A":{"B":1}}`, `{"A":{}}`, ".A.B is <nil>"},
		{`{"A":1}`, `{"A":"1"}`, ".A is string"},
		{`{"A":[]}`, `{"A":null}`, ".A is <nil>"},
		{`[{"A":1}]`, `[]`, "[] is empty"},
		{`[{"A":1,"B":1}]`, `[{},{"A":1},{}]`, "[].B is <nil>"},
		{`OK`, ``, " is <nil>"},
	} {
		if got := strings.Join(lacking("", decodeBody([]byte(c.recorded)), decodeBody([]byte(c.got))), "; "); got != c.want {
			t.Errorf("%s for %s: %q, want %q", c.got, c.recorded, got, c.want)
		}
	}
}
