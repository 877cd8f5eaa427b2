package scope_test

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/errkind"
	"holdfast/internal/model/scope"
)

// laterField is a field with the number 99, as a later release might add it.
const laterField = "\x98\x06\x01"

func kinds(rights ...api.KindRight) *api.ClientScope { return &api.ClientScope{Kinds: rights} }

func written(text string) *api.ClientScope { return kinds(scope.ParseKind(text, true)) }

func stacks(names ...string) *api.ClientScope { return &api.ClientScope{Stacks: names} }

func full() *api.ClientScope {
	return &api.ClientScope{
		Kinds:  []api.KindRight{{Kind: "job", Write: true}, {Kind: "queue"}, {Kind: "leader", NamePrefix: "shop-", Write: true}},
		Stacks: []string{"shop", "blog"}, MaxReplicas: 10,
	}
}

func encode(t testing.TB, s *api.ClientScope) string {
	t.Helper()
	text, err := scope.Encode(s)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestCheck(t *testing.T) {
	for name, c := range map[string]struct {
		scope *api.ClientScope
		want  string // a part of the error
	}{
		"kinds and stacks":          {full(), ""},
		"the longest kind":          {written(strings.Repeat("k", 64)), ""},
		"the longest stack":         {stacks(strings.Repeat("s", 63)), ""},
		"a prefix with a slash":     {written("job/eu/"), ""},
		"reading all elections":     {kinds(api.KindRight{Kind: "leader"}), ""},
		"nil":                       {nil, "names neither"},
		"only replicas":             {&api.ClientScope{MaxReplicas: 1}, "names neither"},
		"replicas without a stack":  {&api.ClientScope{Kinds: full().Kinds, MaxReplicas: 1}, "has no stack"},
		"an empty kind":             {written(""), "not a valid kind"},
		"a pattern as the kind":     {written("*"), "not a valid kind"},
		"a long kind":               {written(strings.Repeat("k", 65)), "not a valid kind"},
		"a kind with a line end":    {written("job\n"), "not a valid kind"},
		"a pattern in the prefix":   {written("job/a*b"), "can begin with"},
		"all elections":             {written("leader"), "needs a prefix"},
		"all elections, as pattern": {written("leader/*"), "needs a prefix"},
		"all sessions, in capitals": {written("SESSION"), "needs a prefix"},
		"an empty stack":            {stacks("shop", ""), "not a valid name"},
		"a list as the stack":       {stacks("shop,blog"), "not a valid name"},
		"a long stack":              {stacks(strings.Repeat("s", 64)), "not a valid name"},
		"too many stacks":           {stacks(slices.Repeat([]string{"shop"}, 400)...), "at most 2048"},
		"a later field":             {&api.ClientScope{Stacks: []string{"shop"}, XXX_unrecognized: []byte(laterField)}, "does not know"},
		"a later field in a kind":   {kinds(api.KindRight{Kind: "job", XXX_unrecognized: []byte(laterField)}), "does not know"},
	} {
		switch err := scope.Check(c.scope); {
		case c.want == "" && err != nil:
			t.Errorf("%s: %v", name, err)
		case c.want != "" && (!errkind.Is(err, errkind.Invalid) || !strings.Contains(err.Error(), c.want)):
			t.Errorf("%s: got %v, want an error with %q", name, err, c.want)
		}
	}
}

func TestDescribe(t *testing.T) {
	for want, s := range map[string]*api.ClientScope{
		"":                               nil,
		"write job":                      written("job/"),
		"write job/eu/a*":                written("job/eu/a"),
		"read job/a*":                    kinds(scope.ParseKind("job/a*", false)),
		"deploy shop (up to 0 replicas)": stacks("shop"),
		"read queue; write job, leader/shop-*; deploy shop, blog (up to 10 replicas)": full(),
	} {
		if got := scope.Describe(s); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A text that is understood only in part must give no rights at all.
func TestDecode(t *testing.T) {
	text := encode(t, full())
	if got := scope.Decode(text); !got.Equal(full()) {
		t.Errorf("got %v", got)
	}
	later, laterKind := full(), full()
	later.XXX_unrecognized, laterKind.Kinds[1].XXX_unrecognized = []byte(laterField), []byte(laterField)
	for name, text := range map[string]string{
		"empty": "", "not base64": text + "!", "cut off": text[:len(text)-1], "a later field": encode(t, later),
		"a later field in a kind": encode(t, laterKind),
	} {
		if got := scope.Decode(text); got == nil || got.Size() != 0 {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// Decode never returns nil, which would stand for a caller without limits. What it returns is encoded again without a loss.
func FuzzDecode(f *testing.F) {
	for _, s := range []*api.ClientScope{{}, full(), written("job/a"), {Stacks: []string{"shop"}, XXX_unrecognized: []byte(laterField)}} {
		data, err := s.Marshal()
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for _, text := range []string{string(data), base64.RawURLEncoding.EncodeToString(data)} {
			s := scope.Decode(text)
			if s == nil {
				t.Fatalf("%q gives nil", text)
			}
			if again := scope.Decode(encode(t, s)); !again.Equal(s) {
				t.Errorf("%q gives %v, and then %v", text, s, again)
			}
			if err := scope.Check(s); err != nil && strings.Contains(err.Error(), "has a field that this manager does not know") {
				t.Errorf("%q gives %v", text, err)
			}
		}
	})
}

// Clients and managers of different releases must agree on the prefix.
func TestSessionPrefix(t *testing.T) {
	if got := scope.SessionPrefix("abc"); got != "ba7816bf8f01cfea." {
		t.Errorf("got %q", got)
	}
	for _, user := range []string{"ABC", "abc.", "Jörg Müller", ""} {
		prefix := scope.SessionPrefix(user)
		if err := scope.Check(written("session/" + prefix)); err != nil || strings.EqualFold(prefix, scope.SessionPrefix("abc")) {
			t.Errorf("the prefix of %q is %q: %v", user, prefix, err)
		}
	}
}
