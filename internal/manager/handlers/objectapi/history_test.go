package objectapi_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/objectapi"
	"holdfast/internal/manager/server/query"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// newLog returns a server whose store the test can compact.
func newLog(t testing.TB) (*fixture, *storetest.Script) {
	s := storetest.NewLeader(t, "m", store.Options{}).Auto(true)
	return &fixture{server{objectapi.New(s.Store, reader{s.Store}, files(t))}, t, s.Store}, s
}

func compact(t testing.TB, s *storetest.Script, to uint64) {
	t.Helper()
	if _, err := s.Store.Compact(t.Context(), to); err != nil {
		t.Fatal(err)
	}
}

// as runs operations on behalf of a caller.
func (f *fixture) as(caller, message string, operations ...*holdfast.Operation) *holdfast.TxnResponse {
	f.t.Helper()
	ctx := state.WithRequest(f.t.Context(), state.Request{Caller: caller, Message: message})
	resp, err := f.Txn(ctx, &holdfast.TxnRequest{Operations: operations})
	if err != nil {
		f.t.Fatal(err)
	}
	return resp
}

// format formats versions as text: revision, action, name, caller and message, and the paths of changed fields.
func format(versions []*holdfast.Version) []string {
	var out []string
	for _, v := range versions {
		action := strings.ToLower(strings.TrimPrefix(v.Action.String(), "ACTION_"))
		s := fmt.Sprintf("%d %s %s", v.Revision, action, nameOf(v.Object))
		if v.Actor != "" || v.Message != "" {
			s += fmt.Sprintf(" by %s: %s", v.Actor, v.Message)
		}
		if v.Compacted {
			s += " compacted"
		}
		for _, f := range v.Fields {
			s += " " + f.Path
		}
		out = append(out, s)
	}
	return out
}

func nameOf(o *holdfast.Object) string {
	switch o := o.Value().(type) {
	case *api.Service:
		return o.Spec.Annotations.Name
	case *api.Network:
		return o.Spec.Annotations.Name
	case *api.Secret:
		return o.Spec.Annotations.Name
	case *api.Node:
		return o.Description.Hostname
	}
	return "?"
}

func (f *fixture) history(s *objectapi.Server, r *holdfast.HistoryRequest) *holdfast.HistoryResponse {
	f.t.Helper()
	resp, err := s.History(f.t.Context(), r)
	if err != nil {
		f.t.Fatalf("%v: %v", r, err)
	}
	return resp
}

// labelled returns a copy of a service that has a label.
func labelled(o *holdfast.Object, value string) *api.Service {
	s := o.GetService().Copy()
	s.Spec.Annotations.Labels = map[string]string{"l": value}
	return s
}

// rename gives a service another name. Package rules does not allow that today, but a later version may, and nodes
// are renamed by their hosts.
func (f *fixture) rename(caller, message string, o *holdfast.Object, name string) *holdfast.Object {
	f.t.Helper()
	ctx := state.WithRequest(f.t.Context(), state.Request{Caller: caller, Message: message})
	var now *api.Service
	if _, err := f.store.Update(ctx, func(tx *store.Tx) error {
		s := o.GetService().Copy()
		s.Spec.Annotations.Name = name
		var err error
		now, err = store.Services.Update(tx, s)
		return err
	}); err != nil {
		f.t.Fatal(err)
	}
	return query.Wrap(now)
}

// newHistory returns a store in which a service changes, is removed and is created again with the same ID, while
// another service takes its name.
func newHistory(t testing.TB) (f *fixture, s *storetest.Script, first, second string) {
	f, s = newLog(t)
	web := f.as("anna", "begin", create(service("web"))).Objects[0]       // 1
	web = f.as("ben", "label", updateSpec(labelled(web, "1"))).Objects[0] // 2
	f.as("ben", "other", create(service("other")))                        // 3
	web = f.rename("anna", "rename", web, "Web2")                         // 4
	f.rename("anna", "back", web, "web")                                  // 5
	first = web.GetService().ID
	f.as("ben", "away", remove(holdfast.Kind_KIND_SERVICE, first), create(service("unrelated"))) // 6
	again := service("WEB")
	again.ID = first
	web = f.as("cleo", "the same ID", create(again)).Objects[0]                                   // 7
	f.rename("cleo", "give the name up", web, "api")                                              // 8
	second = f.as("dan", "take the name", create(service("web"))).Objects[0].GetService().ID      // 9
	f.as("dan", "last", updateSpec(labelled(f.service(first), "2")), create(network("last")))     // 10
	f.as("dan", "no more", remove(holdfast.Kind_KIND_SERVICE, second), create(network("unseen"))) // 11
	return f, s, first, second
}

func (f *fixture) service(id string) *holdfast.Object {
	return query.Wrap(store.Services.Get(f.store.Root(), id))
}

func TestHistory(t *testing.T) {
	f, s, first, second := newHistory(t)
	label, name := " spec.annotations.labels[l]", " spec.annotations.name"
	byID := []string{
		"1 create web by anna: begin", "2 update web by ben: label", "4 update Web2 by anna: rename",
		"5 update web by anna: back", "6 remove web by ben: away", "7 create WEB by cleo: the same ID",
		"8 update api by cleo: give the name up", "10 update api by dan: last",
	}
	both := slices.Insert(slices.Clone(byID), 7, "9 create web by dan: take the name")
	both = append(both, "11 remove web by dan: no more")
	type request = holdfast.HistoryRequest
	for _, c := range []struct {
		name string
		r    request
		at   uint64
		want []string
	}{
		{"by ID", request{ID: first}, 11, byID},
		{"by name, without case", request{Name: "wEb"}, 11, both},
		{"by a name that it had for a while", request{Name: "web2"}, 11, byID},
		{"of another that is gone", request{ID: second}, 11, []string{both[7], both[9]}},
		{"of the past", request{ID: first}, 5, byID[:4]},
		{"by name, of the past", request{Name: "web"}, 9, both[:8]},
		{"when it was gone", request{ID: first}, 6, byID[:5]},
	} {
		for _, newest := range []bool{false, true} {
			t.Run(fmt.Sprint(c.name, newest), func(t *testing.T) {
				c.r.Kind, c.r.NewestFirst = holdfast.Kind_KIND_SERVICE, newest
				resp := f.history(f.at(c.at).Server, &c.r)
				want := slices.Clone(c.want)
				if newest {
					slices.Reverse(want)
				}
				if got := format(resp.Versions); !slices.Equal(got, want) || resp.Revision != c.at || resp.Floor != 0 || resp.Continue != "" {
					t.Errorf("of %d: %s\nwant\n%s", resp.Revision, strings.Join(got, "\n"), strings.Join(want, "\n"))
				}
				for _, v := range resp.Versions { // each object is as it was at its revision, or before it if it was removed
					revision := v.Revision
					if v.Action == holdfast.Action_ACTION_REMOVE {
						revision--
					}
					tx, err := f.store.At(revision)
					if err != nil {
						t.Fatal(err)
					}
					was := store.Services.Get(tx, v.Object.GetService().ID)
					log, _ := store.LogOf(f.store.Root())
					entry, _ := log.Get(v.Revision)
					if !was.Equal(v.Object.GetService()) || v.At.Seconds != entry.At.Unix() || int(v.At.Nanos) != entry.At.Nanosecond() {
						t.Errorf("at %d it was %v, but History returns %v", revision, was, v)
					}
				}
			})
		}
	}
	fields := f.history(f.Server, &request{Kind: holdfast.Kind_KIND_SERVICE, ID: first, Fields: true})
	for i, want := range []string{"", label, name, name, "", "", name, label} {
		if got := format(fields.Versions)[i]; !strings.HasPrefix(got, byID[i]) || !strings.Contains(got, want) || want == "" && got != byID[i] {
			t.Errorf("%q, want %q", got, byID[i]+want)
		}
	}
	before := f.history(f.Server, &request{Kind: holdfast.Kind_KIND_SERVICE, ID: first, Fields: true}).Versions
	for _, floor := range []uint64{4, 0} { // versions of specs do not depend on the floor
		compact(t, s, floor)
		for _, c := range []struct {
			r    request
			want []string
		}{
			{request{ID: first}, byID},
			{request{Name: "web"}, both},
			{request{Name: "web2"}, byID},
			{request{ID: second}, []string{both[7], both[9]}},
			{request{Name: "other"}, []string{"3 create other by ben: other"}},
		} {
			c.r.Kind = holdfast.Kind_KIND_SERVICE
			resp := f.history(f.Server, &c.r)
			if got := format(resp.Versions); !slices.Equal(got, c.want) {
				t.Errorf("above the floor %d: %s\nwant\n%s", resp.Floor, strings.Join(got, "\n"), strings.Join(c.want, "\n"))
			}
		}
		after := f.history(f.Server, &request{Kind: holdfast.Kind_KIND_SERVICE, ID: first, Fields: true}).Versions
		for i, v := range after {
			w := before[i]
			if !v.At.Equal(w.At) || v.Number != w.Number || !slices.EqualFunc(v.Fields, w.Fields, func(a, b holdfast.FieldDiff) bool { return a.Equal(&b) }) {
				t.Errorf("above the floor %d: %v\nwant %v", floor, v, w)
			}
		}
	}
	_, err := f.History(t.Context(), &request{Kind: holdfast.Kind_KIND_SERVICE, ID: "nobody"})
	wantError(t, err, errkind.NotFound, "", "the history, which begins at revision")
}

// Pages of any size contain the same versions as a single page, in both directions, whatever is written in between.
func TestHistoryPages(t *testing.T) {
	f, _, first, _ := newHistory(t)
	for _, r := range []holdfast.HistoryRequest{{ID: first}, {Name: "web"}, {Name: "web", NewestFirst: true, Fields: true}} {
		r.Kind = holdfast.Kind_KIND_SERVICE
		whole := f.history(f.Server, &r)
		then := f.at(whole.Revision)
		for limit := uint32(1); limit < 12; limit++ {
			r := r
			r.Limit = limit
			var got []*holdfast.Version
			for {
				resp := f.history(then.Server, &r)
				got = append(got, resp.Versions...)
				if len(resp.Versions) > int(limit) || resp.Revision != whole.Revision || resp.Floor != whole.Floor {
					t.Fatalf("%v: %v", r, resp)
				}
				if r.Continue = resp.Continue; r.Continue == "" {
					break
				}
				f.txn(updateSpec(labelled(f.service(first), fmt.Sprint(limit, len(got)))))
			}
			if !slices.EqualFunc(got, whole.Versions, func(a, b *holdfast.Version) bool { return a.Equal(b) }) {
				t.Errorf("%v: %s\nwant\n%s", r, format(got), format(whole.Versions))
			}
		}
	}
	// The size of a page is limited, too.
	big := f.txn(create(service("big"))).Objects[0]
	for i := range 20 {
		big = f.txn(updateSpec(labelled(big, strings.Repeat(fmt.Sprint(i%10), 900)))).Objects[0]
	}
	f.SetPageBytes(8 << 10)
	pages, total := 0, 0
	r := &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_SERVICE, Name: "big", Fields: true}
	for {
		resp := f.history(f.Server, r)
		if resp.Size() > 9<<10 {
			t.Errorf("a page of %d bytes", resp.Size())
		}
		total += len(resp.Versions)
		pages++
		if r.Continue = resp.Continue; r.Continue == "" {
			break
		}
	}
	if pages < 5 || total != 21 {
		t.Errorf("%d pages, %d versions", pages, total)
	}
}

// A history fails to continue if versions that should follow were compacted meanwhile, and continues otherwise.
func TestHistoryPagesAndCompaction(t *testing.T) {
	for name, c := range map[string]struct {
		r       holdfast.HistoryRequest
		compact uint64
		want    string // the remaining versions; "" if the history cannot continue
	}{
		"oldest first, behind":      {holdfast.HistoryRequest{Name: "web", Limit: 5}, 5, "7 8 9 10 11"},
		"oldest first, up to there": {holdfast.HistoryRequest{Name: "web", Limit: 5}, 6, "7 8 9 10 11"},
		"oldest first, too far":     {holdfast.HistoryRequest{Name: "web", Limit: 5}, 7, ""},
		"newest first, behind":      {holdfast.HistoryRequest{Name: "web", Limit: 5, NewestFirst: true}, 4, "6 5 4 2 1"},
		"newest first, too far":     {holdfast.HistoryRequest{Name: "web", Limit: 5, NewestFirst: true}, 7, ""},
		"by a name that it had":     {holdfast.HistoryRequest{Name: "web2", Limit: 1, NewestFirst: true}, 6, "8 7 6 5 4 2 1"},
	} {
		t.Run(name, func(t *testing.T) {
			f, s, _, _ := newHistory(t)
			c.r.Kind = holdfast.Kind_KIND_SERVICE
			c.r.Continue = f.history(f.Server, &c.r).Continue
			compact(t, s, c.compact)
			c.r.Limit = 0
			resp, err := f.History(t.Context(), &c.r)
			if c.want == "" {
				wantError(t, err, errkind.OutOfRange, "", "compacted")
				if e, _ := errors.AsType[*errkind.Error](err); e.Now != c.compact {
					t.Errorf("it names the floor %d", e.Now)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, v := range resp.Versions {
				got = append(got, fmt.Sprint(v.Revision)+map[bool]string{true: "c"}[v.Compacted])
			}
			if strings.Join(got, " ") != c.want || resp.Floor != c.compact {
				t.Errorf("%v, floor %d, want %s", got, resp.Floor, c.want)
			}
		})
	}
}

// A manager that has compacted less continues a history in the same way as the manager that made the token.
func TestHistoryContinuesWhereLessIsCompacted(t *testing.T) {
	f, s, first, _ := newHistory(t)
	other := storetest.NewScript(t, "f", store.Options{})
	other.Feed(s.Log()...)
	compact(t, s, 5)
	for _, newest := range []bool{false, true} {
		r := &holdfast.HistoryRequest{Kind: holdfast.Kind_KIND_SERVICE, Name: "web", NewestFirst: newest}
		whole := f.history(f.Server, r)
		r.Limit = 2
		page := f.history(f.Server, r)
		r.Continue, r.Limit = page.Continue, 0
		behind := objectapi.New(other.Store, reader{other.Store}, files(t))
		rest := f.history(behind, r)
		if got := append(page.Versions, rest.Versions...); !slices.Equal(format(got), format(whole.Versions)) || rest.Floor != 5 {
			t.Errorf("floor %d, %s: %s\nwant %s", rest.Floor, first, format(got), format(whole.Versions))
		}
	}
}

func TestHistoryFails(t *testing.T) {
	f, _, first, _ := newHistory(t)
	if _, err := f.store.Update(t.Context(), func(tx *store.Tx) error {
		for _, id := range []string{"n1", "n2"} {
			if _, err := store.Nodes.Create(tx, &api.Node{ID: id, Description: &api.NodeDescription{Hostname: "host"}}); err != nil {
				return err
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	type request = holdfast.HistoryRequest
	diffs, err := f.Diff(t.Context(), &holdfast.DiffRequest{From: 1, Limit: 1})
	if err != nil || diffs.Continue == "" {
		t.Fatalf("%v, %v", diffs, err)
	}
	services := holdfast.Kind_KIND_SERVICE
	for _, c := range []struct {
		name  string
		r     request
		kind  errkind.Kind
		field string
		text  string
	}{
		{"no kind", request{ID: "x"}, errkind.Invalid, "kind", "is empty"},
		{"neither", request{Kind: services}, errkind.Invalid, "id", "is empty"},
		{"both", request{Kind: services, ID: "x", Name: "y"}, errkind.Invalid, "name", "id is too"},
		{"another kind's", request{Kind: holdfast.Kind_KIND_TASK, ID: first}, errkind.NotFound, "", "task " + first},
		{"nobody", request{Kind: services, Name: "nobody"}, errkind.NotFound, "", "service nobody"},
		{"ambiguous", request{Kind: holdfast.Kind_KIND_NODE, Name: "HOST"}, errkind.Invalid, "name", "n1, n2"},
		{"no token", request{Kind: services, ID: first, Continue: "x"}, errkind.Invalid, "continue", "not a valid continue token"},
		{
			"a token of a diff",
			request{Kind: services, ID: first, Continue: diffs.Continue},
			errkind.Invalid, "continue",
			"not a valid continue token",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := f.History(t.Context(), &c.r)
			wantError(t, err, c.kind, c.field, c.text)
		})
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := f.History(ctx, &request{Kind: services, ID: first}); !errors.Is(err, context.Canceled) {
		t.Errorf("canceled: %v", err)
	}
	// Once one of them is removed, the name is unique again, and the history covers both.
	if _, err := f.store.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Nodes.Delete(tx, "n1")
		return err
	}); err != nil {
		t.Fatal(err)
	}
	resp := f.history(f.Server, &request{Kind: holdfast.Kind_KIND_NODE, Name: "host"})
	if got := format(resp.Versions); !slices.Equal(got, []string{"12 create host", "12 create host", "13 remove host"}) {
		t.Errorf("%q", got)
	}
}
