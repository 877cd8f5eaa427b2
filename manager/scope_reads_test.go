package manager_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/id"
	"holdfast/internal/wire"
	"holdfast/manager"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// probe is a call, whose result is everything that it has shown: the reply, or the error.
type probe struct {
	t    *testing.T
	conn *grpc.ClientConn
}

func shown[T interface{ Marshal() ([]byte, error) }](reply T, err error) string {
	if err != nil {
		e, _ := errors.AsType[*errkind.Error](errkind.FromStatus(err))
		return fmt.Sprintf("%+v", *e)
	}
	return strconv.Quote(string(must(reply.Marshal())))
}

func dryRun() *holdfast.Operation {
	return &holdfast.Operation{Op: &holdfast.Operation_DryRun{DryRun: &holdfast.DryRun{}}}
}

// byID returns the results of all calls that take the ID of an object.
func (p probe) byID(kind holdfast.Kind, objectID, ownID string, revision uint64) map[string]string {
	ctx, objects := p.t.Context(), holdfast.NewObjectsClient(p.conn)
	write := func(condition *holdfast.Precondition, operation *holdfast.Operation) string {
		r := &holdfast.TxnRequest{Operations: []*holdfast.Operation{operation, dryRun()}}
		if condition != nil {
			condition.Kind, r.Preconditions = kind, []*holdfast.Precondition{condition}
		}
		r.KeysOnly = operation.GetCreate() != nil
		reply, err := objects.Txn(ctx, r)
		if err == nil && operation.GetCreate() != nil {
			return "created"
		}
		return shown(reply, err)
	}
	blank, member, own := store.TableOf(kind).Describe().New(), resource("job", "new", ""), creating(resource("job", "new", ""))
	blank.SetID(objectID)
	member.SessionID = objectID
	selector := holdfast.Selector{IDs: []string{objectID}}
	fence := &holdfast.Precondition{Kind: kind, ID: objectID, Test: &holdfast.Precondition_Version{Version: 1}}
	token := query.Token{Revision: revision, After: objectID}.Encode()
	get := &holdfast.GetRequest{Kind: kind, ID: objectID}
	read := &holdfast.ReadRequest{Operations: []*holdfast.ReadOperation{{Op: &holdfast.ReadOperation_Get{Get: get}}}}
	timeline := &holdfast.HistoryRequest{Kind: kind, ID: objectID, Fields: true, Timeline: &holdfast.Timeline{Steps: true}}
	rotate := &holdfast.Operation{Op: &holdfast.Operation_Rotate{Rotate: &holdfast.Rotate{Kind: kind, ID: objectID, Data: []byte("x")}}}
	return map[string]string{
		"get":           shown(objects.Get(ctx, get)),
		"read":          shown(objects.Read(ctx, read)),
		"count":         shown(objects.List(ctx, &holdfast.ListRequest{Kind: kind, Selector: selector, CountOnly: true})),
		"page":          shown(objects.List(ctx, &holdfast.ListRequest{Kind: kind, Sort: holdfast.Sort_SORT_NAME, Continue: token})),
		"history":       shown(objects.History(ctx, &holdfast.HistoryRequest{Kind: kind, ID: objectID, Fields: true})),
		"timeline":      shown(objects.History(ctx, timeline)),
		"diff":          shown(objects.Diff(ctx, &holdfast.DiffRequest{Kind: kind, ID: objectID})),
		"diff from 1":   shown(objects.Diff(ctx, &holdfast.DiffRequest{Kind: kind, ID: objectID, From: 1})),
		"find revision": shown(objects.FindRevision(ctx, &holdfast.FindRevisionRequest{Kind: kind, ID: objectID, Number: 1})),
		"renew":         shown(holdfast.NewExpiryClient(p.conn).Renew(ctx, &holdfast.RenewRequest{ID: objectID})),
		"fence": shown(holdfast.NewExpiryClient(p.conn).Renew(ctx, &holdfast.RenewRequest{
			ID: ownID, Preconditions: []*holdfast.Precondition{fence},
		})),
		"update":    write(nil, updating(blank, false)),
		"remove":    write(nil, removing(kind, objectID, true)),
		"restore":   write(nil, restoring(kind, objectID, 0)),
		"restore 1": write(nil, restoring(kind, objectID, 1)),
		"rotate":    write(nil, rotate),
		"join":      write(nil, creating(member)),
		"version":   write(fence, own),
		"exists":    write(&holdfast.Precondition{ID: objectID, Test: &holdfast.Precondition_Exists{Exists: true}}, own),
		"unchanged": write(&holdfast.Precondition{Test: &holdfast.Precondition_Unchanged{
			Unchanged: &holdfast.Unchanged{Selector: selector, Since: 1},
		}}, own),
	}
}

// all returns the results of the calls that name no ID. A name belongs to a resource that a program may read, and to one that it may not.
func (p probe) all(kind holdfast.Kind) (results []string) {
	ctx, objects := p.t.Context(), holdfast.NewObjectsClient(p.conn)
	for _, where := range []string{"", ".kind=shared", ".kind in (job,other,shared)", ".name=twin"} {
		selector := holdfast.Selector{Where: where}
		for sort := range holdfast.Sort_name {
			list := &holdfast.ListRequest{Kind: kind, Selector: selector, Sort: holdfast.Sort(sort), Limit: 1}
			for more := true; more; more = list.Continue != "" {
				page, err := objects.List(ctx, list)
				results, list.Continue = append(results, shown(page, err)), page.GetContinue()
			}
			results = append(results, shown(must(objects.Scan(ctx, &holdfast.ListRequest{Kind: kind, Selector: selector})).Recv()),
				shown(objects.Read(ctx, &holdfast.ReadRequest{Operations: []*holdfast.ReadOperation{{Op: &holdfast.ReadOperation_List{List: list}}}})))
		}
		past := metadata.AppendToOutgoingContext(ctx, wire.Read, wire.Freshness{Mode: wire.At, Revision: 30}.String())
		results = append(results, shown(objects.List(past, &holdfast.ListRequest{Kind: kind, Selector: selector, Specs: true})))
		watch := holdfast.CreateWatcher{Selector: selector, Previous: true, Start: &holdfast.CreateWatcher_After{}}
		if kind != holdfast.Kind_KIND_UNSPECIFIED {
			watch.Kinds = []holdfast.Kind{kind}
		}
		results = append(results, p.watch(watch))
		watch.Start, watch.Initial = nil, true
		results = append(results, p.watch(watch))
	}
	own, _ := objects.List(ctx, &holdfast.ListRequest{Kind: kind})
	for _, o := range own.GetObjects() { // an object that it sees may be in use by one that it does not
		results = append(results, shown(txn(p.t, p.conn, removing(kind, o.Value().GetID(), false), dryRun())))
	}
	for _, name := range []string{"twin", "gone", "shop_conf"} {
		results = append(results, shown(objects.Get(ctx, &holdfast.GetRequest{Kind: kind, Name: name})),
			shown(objects.History(ctx, &holdfast.HistoryRequest{Kind: kind, Name: name, Fields: true})),
			shown(objects.Diff(ctx, &holdfast.DiffRequest{Kind: kind, Name: name})))
	}
	timeline := &holdfast.HistoryRequest{Kind: kind, Fields: true, Timeline: &holdfast.Timeline{Steps: true}}
	return append(results, shown(objects.History(ctx, timeline)),
		shown(objects.Diff(ctx, &holdfast.DiffRequest{Kind: kind})), shown(objects.Diff(ctx, &holdfast.DiffRequest{Kind: kind, From: 30})))
}

// watch returns the messages of a watcher until it is synced or canceled.
func (p probe) watch(r holdfast.CreateWatcher) (text string) {
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	stream := must(holdfast.NewWatchClient(p.conn).Watch(ctx))
	if err := stream.Send(&holdfast.WatchRequest{Request: &holdfast.WatchRequest_Create{Create: &r}}); err != nil {
		p.t.Fatal(err)
	}
	for {
		m := must(stream.Recv())
		if text += shown(m, nil); m.GetSynced() != nil || m.GetCanceled() != nil {
			return text
		}
	}
}

// ofStacks returns the results of the calls that show a stack, or compare it.
func (p probe) ofStacks(name string) []string {
	ctx, stacks := p.t.Context(), holdfast.NewStacksClient(p.conn)
	guess := stack(name, "guess")
	guess.DryRun = true
	return []string{
		shown(stacks.Deploy(ctx, guess)), shown(stacks.Rollback(ctx, &holdfast.RollbackRequest{Name: name, DryRun: true})),
		shown(stacks.Compare(ctx, &holdfast.CompareStackRequest{Name: name, Request: guess})),
		shown(stacks.Compare(ctx, &holdfast.CompareStackRequest{Name: name, From: 1, To: 2})),
		shown(stacks.GetRelease(ctx, &holdfast.GetReleaseRequest{Name: name})),
		shown(api.NewControlClient(p.conn).ListConfigs(ctx, &api.ListConfigsRequest{})),
		shown(api.NewControlClient(p.conn).ListClusters(ctx, &api.ListClustersRequest{})),
	}
}

// Only admins may see the first marker. Deployers may also see the second.
const (
	adminsOnly = "m4rk-admin"
	hidden     = "m4rk-hidden"
)

// plant stores marked values everywhere outside of programScope. It returns the marked objects, and a resource within that scope.
func plant(t *testing.T, m running) (marked []state.Object, own *api.Resource) {
	t.Helper()
	admin := m.control(t)
	create := func(o state.Object) state.Object { return must(txn(t, admin, creating(o))).Objects[0].Value() }
	for _, kind := range []string{"job", "shared", "queue", "session", "leader"} {
		create(&api.Extension{Annotations: api.Annotations{Name: kind}})
	}
	marked = append(marked, create(&api.Extension{Annotations: api.Annotations{Name: "other"}, Description: hidden}))
	for _, name := range []string{
		"other/twin", "other/gone", "other/own-" + hidden, "shared/twin", "shared/gone", "shared/" + hidden,
		"session/" + hidden, "leader/" + hidden,
	} {
		kind, name, _ := strings.Cut(name, "/")
		r := resource(kind, name, hidden)
		r.TTL = types.DurationProto(time.Hour)
		r = create(r).(*api.Resource)
		r.Annotations.Labels = map[string]string{hidden: hidden}
		must(txn(t, admin, updating(r, false)))
		if marked = append(marked, r); name == "gone" {
			must(txn(t, admin, removing(resources, r.ID, false)))
		}
	}
	for _, name := range []string{"job/twin", "job/2", "queue/1", "shared/own-1", "shared/OWN-2"} {
		kind, name, _ := strings.Cut(name, "/")
		own = resource(kind, name, "visible")
		own.TTL = types.DurationProto(time.Hour)
		own = create(own).(*api.Resource)
	}
	for _, name := range []string{"shop", "shop", "blog", "blog"} {
		r := stack(name, adminsOnly+id.New())
		c := r.Services[0].Task.GetContainer()
		c.Env, c.PullOptions = []string{"A=" + hidden}, &api.ContainerSpec_PullOptions{RegistryAuth: adminsOnly}
		if err := deploy(t, admin, r); err != nil {
			t.Fatal(err)
		}
	}
	for _, table := range store.Tables() {
		for o := range table.After(m.Root(), "") {
			if table.Kind() != resources && table.Kind() != holdfast.Kind_KIND_EXTENSION {
				marked = append(marked, o)
				break
			}
		}
	}
	return marked, own
}

// TestScopeShowsNothingElse plants marked values outside of two scopes, and looks for them in every reply, event and error.
func TestScopeShowsNothingElse(t *testing.T) {
	t.Parallel()
	managers := startThree(t, manager.Config{})
	leader, follower := managers[0], managers[1]
	program := probe{t, follower.as(t, leader.scoped(t, "app", programScope()))}
	deployer := probe{t, follower.as(t, leader.scoped(t, "ci", deployerScope()))}
	marked, own := plant(t, leader)

	everything := func(p probe) string {
		results := append(p.ofStacks("shop"), p.ofStacks("blog")...)
		for kind := range holdfast.Kind_name {
			results = append(results, p.all(holdfast.Kind(kind))...)
		}
		for _, o := range marked {
			for _, result := range p.byID(store.KindOf(o).Number, o.GetID(), own.ID, leader.Root().Revision()) {
				results = append(results, result)
			}
		}
		return strings.Join(results, "\n")
	}
	check := func(who string, p probe, wanted, forbidden []string) {
		text := everything(p)
		for _, marker := range wanted {
			if !strings.Contains(text, marker) {
				t.Errorf("%s never sees %s, so the test does not work", who, marker)
			}
		}
		for line := range strings.Lines(text) {
			for _, marker := range forbidden {
				if strings.Contains(line, marker) {
					t.Errorf("%s sees %s in %.600s", who, marker, line)
				}
			}
		}
	}
	for _, when := range []string{"", " after a compaction"} {
		// The admin comes first, so that the manager has the order of its lists in the cache.
		check("an admin"+when, probe{t, follower.control(t)}, []string{hidden, adminsOnly, "SWMTKN"}, nil)
		check("a program"+when, program, []string{"visible", "OWN-2"}, []string{hidden, adminsOnly, "SWMTKN", "other/", "shop_web"})
		check("a deployer"+when, deployer, []string{hidden}, []string{adminsOnly, "SWMTKN"})
		checkLooksMissing(t, program, marked, own, leader)
		must(holdfast.NewClusterClient(leader.control(t)).Compact(t.Context(), &holdfast.CompactRequest{}))
	}
}

// checkLooksMissing checks that each call answers for a hidden object as it does for an ID that never existed.
func checkLooksMissing(t *testing.T, p probe, marked []state.Object, own *api.Resource, leader running) {
	t.Helper()
	for _, o := range marked {
		kind, unused := store.KindOf(o).Number, id.New()
		var want, results map[string]string
		for revision := uint64(0); revision != leader.Root().Revision(); { // replies have the revision, which the managers may raise
			revision = leader.Root().Revision()
			want, results = p.byID(kind, unused, own.ID, revision), p.byID(kind, o.GetID(), own.ID, revision)
		}
		for name, got := range results {
			if got != strings.ReplaceAll(want[name], unused, o.GetID()) {
				t.Errorf("%s of %s: got %s, and for a missing object %s", name, label(o), got, want[name])
			}
		}
	}
}

// Neither the ID of a removed object nor the ID of a request leads to what somebody else has written.
func TestScopeAndReusedIDs(t *testing.T) {
	t.Parallel()
	f := newScopeFixture(t)
	program := f.as(t, f.scoped(t, "app", programScope()))

	ctx := metadata.AppendToOutgoingContext(t.Context(), wire.RequestID, fmt.Sprintf("%d.%s", f.Root().Revision(), id.New()))
	request := &holdfast.TxnRequest{Operations: []*holdfast.Operation{creating(resource("other", "x", hidden))}}
	foreign := must(holdfast.NewObjectsClient(f.admin).Txn(ctx, request)).Objects[0].GetResource()
	if reply, err := holdfast.NewObjectsClient(program).Txn(ctx, request); err == nil {
		t.Errorf("the admin's request ID has returned %v", reply)
	}

	must(txn(t, f.admin, removing(resources, foreign.ID, false)))
	again := resource("job", "x", "")
	again.ID = foreign.ID
	if _, err := txn(t, program, creating(again)); !errkind.Is(err, errkind.Exists) {
		t.Errorf("a resource with the ID of a removed one: %v", err)
	}
	must(txn(t, f.admin, creating(again)))
	for name, result := range (probe{t, program}).byID(resources, again.ID, again.ID, f.Root().Revision()) {
		if strings.Contains(result, hidden) || strings.Contains(result, "other") {
			t.Errorf("%s shows the earlier object: %s", name, result)
		}
	}
}

func TestScopeOfLogs(t *testing.T) {
	t.Parallel()
	f := newScopeFixture(t)
	ci := api.NewLogsClient(f.as(t, f.scoped(t, "ci", deployerScope())))
	own, other := f.service("shop_web"), f.service("blog_web")
	taskOf := func(s *api.Service) string {
		task := &api.Task{ServiceID: s.ID, Spec: s.Spec.Task, ServiceAnnotations: s.Spec.Annotations}
		return must(txn(t, f.admin, creating(task))).Objects[0].GetTask().ID
	}
	for name, c := range map[string]struct {
		selector  api.LogSelector
		isRefused bool
	}{
		"its service":    {api.LogSelector{ServiceIDs: []string{own.ID}}, false},
		"its task":       {api.LogSelector{TaskIDs: []string{taskOf(own)}}, false},
		"two services":   {api.LogSelector{ServiceIDs: []string{own.ID, other.ID}}, true},
		"another's task": {api.LogSelector{ServiceIDs: []string{own.ID}, TaskIDs: []string{taskOf(other)}}, true},
		"a node":         {api.LogSelector{NodeIDs: []string{f.ready.NodeID}}, true},
	} {
		_, err := must(ci.SubscribeLogs(t.Context(), &api.SubscribeLogsRequest{Selector: &c.selector})).Recv()
		if errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) != c.isRefused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
