package engines

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
)

// variants calls use for each spec that differs from a document in one place: without it, empty, with an odd value, or listed twice.
func variants(at string, v any, use func(name string, changed any)) {
	var odd []any
	switch v := v.(type) {
	case map[string]any:
		odd = []any{map[string]any{}}
		for _, key := range slices.Sorted(maps.Keys(v)) {
			without := maps.Clone(v)
			delete(without, key)
			use(at+"."+key+" left out", without)
			variants(at+"."+key, v[key], func(name string, changed any) {
				with := maps.Clone(v)
				with[key] = changed
				use(name, with)
			})
		}
	case []any:
		odd = []any{[]any{}}
		use(at+" twice", slices.Concat(v, v))
		for i := range v {
			variants(fmt.Sprintf("%s[%d]", at, i), v[i], func(name string, changed any) {
				use(name, slices.Replace(slices.Clone(v), i, i+1, changed))
			})
		}
	case string:
		odd = []any{"", "odd", "Odd one!"}
	case float64:
		odd = []any{-1, 0, 1, 70000}
	case bool:
		odd = []any{!v}
	}
	for _, value := range odd {
		use(fmt.Sprintf("%s = %q", at, fmt.Sprint(value)), value)
	}
}

// leaves returns the values of a document by their paths. Empty values say nothing.
func leaves(at string, v any, into map[string]string) map[string]string {
	switch v := v.(type) {
	case map[string]any:
		for key, part := range v {
			leaves(at+"."+key, part, into)
		}
	case []any:
		for i, part := range v {
			leaves(fmt.Sprintf("%s[%d]", at, i), part, into)
		}
	default:
		if v != nil && v != "" && v != false && v != 0.0 {
			into[at] = fmt.Sprint(v)
		}
	}
	return into
}

// specSite takes specs that name the network "back", and the secret and the config "key" as SECRET and CONFIG.
type specSite struct {
	*site
	client  *http.Client
	ids     []string // pairs of a placeholder and an ID
	version string
}

func newSpecSite(s *site, version string) *specSite {
	s.t.Helper()
	at := specSiteAt(s, version)
	at.ids = []string{
		"SECRET", s.docker("secret create key testdata/spec.json"), "CONFIG", s.docker("config create key testdata/spec.json"),
		"NETWORK", s.docker("network create --driver overlay back"),
	}
	return at
}

// specSiteAt returns a specSite without the objects that specs can name.
func specSiteAt(s *site, version string) *specSite {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", s.dir+"/docker.sock")
	}
	return &specSite{site: s, version: version, client: &http.Client{Transport: &http.Transport{DialContext: dial}}}
}

func (s *specSite) do(method, path, body string) (reply struct {
	ID, Message string
	Spec        json.RawMessage
},
) {
	s.t.Helper()
	request, err := http.NewRequestWithContext(s.t.Context(), method, "http://docker/v"+s.version+path, strings.NewReader(body))
	if err != nil {
		s.t.Fatal(err)
	}
	request.Header.Set("Content-Type", "application/json")
	r, err := s.client.Do(request)
	if err != nil { // a stock engine panics at some specs
		reply.Message = err.Error()
		return reply
	}
	defer r.Body.Close() //nolint:errcheck // it is only read
	if err := json.NewDecoder(r.Body).Decode(&reply); err != nil && method != http.MethodDelete {
		s.t.Fatal(err)
	}
	return reply
}

// try creates a service and removes it. It returns the spec as it is read back, or why it was refused.
func (s *specSite) try(spec any) (stored map[string]string, refusal string) {
	s.t.Helper()
	text, err := json.Marshal(spec)
	if err != nil {
		s.t.Fatal(err)
	}
	created := s.do(http.MethodPost, "/services/create", strings.NewReplacer(s.ids...).Replace(string(text)))
	if created.ID == "" {
		return nil, created.Message
	}
	text = s.do(http.MethodGet, "/services/"+created.ID, "").Spec
	s.do(http.MethodDelete, "/services/"+created.ID, "")
	for pair := range slices.Chunk(s.ids, 2) {
		text = bytes.ReplaceAll(text, []byte(pair[1]), []byte(pair[0]))
	}
	var shown any
	if err := json.Unmarshal(text, &shown); err != nil {
		s.t.Fatal(err)
	}
	stored = leaves("", shown, map[string]string{})
	delete(stored, ".Name") // it may be a random one
	return stored, ""
}

// refusedOnPurpose matches the variants that only a stock swarm accepts. docs/reference/differences.md lists them.
var refusedOnPurpose = regexp.MustCompile(strings.Join([]string{
	`(Protocol|PublishMode|Isolation|Consistency|AppArmor.Mode|Seccomp.Mode) = "[Oo]dd`, // words that Docker's API does not have
	`Nameservers\[0] = `,
	`(Delay|Monitor|StartInterval|SizeBytes|StopGracePeriod) = "-1"`, `StartInterval = "(1|70000)"`,
	`Port = "70000"`, `TargetPort (left out|= "0")`, `Ports\[0] = "map`,
	`Mounts\[\d]( = "map|\.(Source|Target|Type) (left out|= ""))`,
	`Replicas = "70000"`, // beyond the cluster's limit
}, "|"))

// isNewerDefault reports whether a value is a default that old engines do not show.
func isNewerDefault(path, value string) bool {
	isProfile := strings.HasSuffix(path, ".AppArmor.Mode") || strings.HasSuffix(path, ".Seccomp.Mode")
	return value == "rprivate" || isProfile && value == "default" && defaultEngine() == oldestEngine
}

// newStockSpecs returns a function that says how a stock swarm stores a spec. Its result is nil if the swarm refuses the spec.
func newStockSpecs(t *testing.T, r recording, version string) func(name string, spec any) map[string]string {
	stored := map[string]map[string]string{}
	if r.load(&stored) {
		return func(name string, _ any) map[string]string {
			spec, found := stored[name]
			if !found {
				t.Fatalf("%s lacks the spec %s; run this test with HOLDFAST_SOAK=1m", r.file, name)
			}
			return spec
		}
	}
	stock := newSpecSite(newStockSite(t, 1), version)
	t.Cleanup(func() { r.save(stored) })
	return func(name string, spec any) map[string]string {
		stored[name], _ = stock.try(spec)
		return stored[name]
	}
}

// TestSpecsBesideStockSwarm sends several hundred specs to a stock swarm and to Holdfast, and compares what they accept and return.
func TestSpecsBesideStockSwarm(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newHoldfastSite(t, 1)
	version := s.engines[0].apiVersion()
	stock, ours := newStockSpecs(t, newRecording(t, version), version), newSpecSite(s, version)
	var full map[string]any
	text, err := os.ReadFile("testdata/spec.json")
	if err = cmp.Or(err, json.Unmarshal(text, &full)); err != nil {
		t.Fatal(err)
	}
	sent, accepted := 0, 0
	compare := func(name string, spec any) {
		sent++
		want := stock(name, spec)
		got, refusal := ours.try(spec)
		switch {
		case want == nil:
		case refusal != "" && !refusedOnPurpose.MatchString(name):
			t.Errorf("%s is refused: %s", name, refusal)
		case refusal == "":
			accepted++
			asked := leaves("", spec, map[string]string{})
			for _, at := range slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(slices.Collect(maps.Keys(want)), maps.Keys(got))))) {
				// An engine drops what it does not know.
				if got[at] != want[at] && (want[at] != "" || got[at] != asked[at]) && !isNewerDefault(at, got[at]) {
					t.Errorf("%s: %s is %q, and in a stock swarm %q", name, at, got[at], want[at])
				}
			}
		}
	}
	variants("", full, compare)
	for _, mode := range []string{"Global", "GlobalJob", "ReplicatedJob"} {
		spec := maps.Clone(full)
		spec["Mode"] = map[string]any{mode: map[string]any{}}
		compare(mode, spec)
		delete(spec, "UpdateConfig")
		compare(mode+" without an update config", spec)
	}
	if t.Logf("both accept %d of %d specs", accepted, sent); accepted < sent/2 {
		t.Error("that is too few to compare")
	}
}
