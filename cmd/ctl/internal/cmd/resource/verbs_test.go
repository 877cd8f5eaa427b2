package resource

import (
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/wire/jsonvalue"
)

func wrap(text string) *types.Any { return jsonvalue.Wrap([]byte(text)) }

func TestPatchedJSON(t *testing.T) {
	for _, c := range []struct{ stored, patch, want string }{
		{`{"a":"b"}`, `{"a":"c"}`, `{"a":"c"}`},
		{`{"a":{"b":"c"}}`, `{"a":{"b":"d","c":null}}`, `{"a":{"b":"d"}}`},
		{`{"a":[{"b":"c"}]}`, `{"a":[1]}`, `{"a":[1]}`},
		{`{"e":null}`, `{"a":1}`, `{"a":1,"e":null}`},
		{`[1,2]`, `{"a":"b","c":null}`, `{"a":"b"}`},
		{`{}`, `{"a":{"bb":{"ccc":null}}}`, `{"a":{"bb":{}}}`},
		{`{"a":"b"}`, `"bar"`, `"bar"`},
		{`{"b": 1, "a": 2}`, `{"a":2}`, `{"b": 1, "a": 2}`},
		{`{"a":"\ud83d"}`, `{"b":1.10}`, `{"a":"\ud83d","b":1.10}`},
	} {
		patch, err := jsonvalue.Decode([]byte(c.patch))
		if err != nil {
			t.Fatal(err)
		}
		got, err := patchedJSON(wrap(c.stored), patch)
		if err != nil || string(got.GetValue()) != c.want {
			t.Errorf("%s with %s: got %s, %v; want %s", c.stored, c.patch, got.GetValue(), err, c.want)
		}
	}
}

func TestConditions(t *testing.T) {
	r := &api.Resource{
		Annotations: api.Annotations{Labels: map[string]string{"example.com/tier": "front"}},
		Payload:     wrap(`{"size":3.0,"big":9007199254740993,"ports":[80],"on":true,"text":"a=b","none":null}`),
	}
	for text, want := range map[string]string{
		"value.size=3": "", ".value.ports.0=80": "", "value.on=true": "", "value.text=a=b": "", "value.none=null": "", "value.ports=[80]": "",
		"labels.example.com/tier=front": "",

		"value.big=9007199254740992": "value.big is 9007199254740993",
		"value.size=three":           "value.size is 3.0",
		"value.on=yes":               "value.on is true",
		"value.ports.1=80":           "value.ports.1 is not set",
		"value.ports.-1=80":          "value.ports.-1 is not set",
		"value.text.a=1":             "value.text.a is not set",
		"status=null":                "status is not set",
		"labels.tier=":               "labels.tier is not set",
	} {
		g, err := parseGoal([]string{text})
		if got := g.unmet(r); err != nil || got != want {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}

	for _, text := range []string{"", "status.phase", "phase=Ready", "labels=a", "value..a=1", "value.a!=1", "value.a==1", "value.a[0]=1"} {
		if _, err := parseGoal([]string{text}); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestSummary(t *testing.T) {
	for text, want := range map[string]string{
		`true`:                                 "true",
		`{}`:                                   "{}",
		`{"b":[1],"a":{"x":1},"c":""}`:         `a={…} b=[…] c=""`,
		`{"color":"red","size":3,"zip":"007"}`: "color=red size=3 +1",
		`{"a":"a very long line of text"}`:     "a=a very long line …",
	} {
		if got := summary(wrap(text), 20); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestExpiry(t *testing.T) {
	r := &api.Resource{TTL: types.DurationProto(2 * time.Hour), Meta: api.Meta{UpdatedAt: &types.Timestamp{}}}
	for age, want := range map[time.Duration]string{9 * time.Minute: "in 1h51m", 119 * time.Minute: "in 1m", 3 * time.Hour: "TTL 2h"} {
		if got := expiry(r, time.Unix(0, 0).Add(age)); got != want {
			t.Errorf("after %v: got %q, want %q", age, got, want)
		}
	}

	r.Meta.Version.Index++ // a change of the status does not renew it
	if got := expiry(r, time.Unix(0, 0)); got != "TTL 2h" {
		t.Errorf("after a change of the status: got %q", got)
	}
}
