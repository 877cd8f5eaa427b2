package manager_test

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/scope"
	"holdfast/internal/wire/descriptors"
	"holdfast/internal/wire/fielddiff"
	"holdfast/manager"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// edit changes one field of a message, and makes the messages on the way to it.
type edit struct {
	path  string
	apply func(reflect.Value)
}

// editsOf returns an edit for each field of a type, however deep it is. A list gets a changed first element, and a map a new entry.
func editsOf(t reflect.Type) (all []edit) {
	below := func(name string, inner reflect.Type, enter func(reflect.Value) reflect.Value) {
		for _, e := range editsOf(inner) {
			all = append(all, edit{name + e.path, func(v reflect.Value) { e.apply(enter(v)) }})
		}
	}
	switch {
	case t.Kind() == reflect.Pointer:
		below("", t.Elem(), func(v reflect.Value) reflect.Value {
			if v.IsNil() {
				v.Set(reflect.New(t.Elem()))
			}
			return v.Elem()
		})
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8:
		below("", t.Elem(), func(v reflect.Value) reflect.Value {
			if v.Len() == 0 {
				v.Set(reflect.MakeSlice(t, 1, 1))
			}
			return v.Index(0)
		})
	case t.Kind() == reflect.Struct:
		for f := range t.Fields() {
			switch {
			case strings.HasPrefix(f.Name, "XXX_"):
			case f.Type.Kind() != reflect.Interface:
				below("."+f.Name, f.Type, func(v reflect.Value) reflect.Value { return v.FieldByIndex(f.Index) })
			default:
				for _, choice := range choicesOf(t, f.Type) {
					below("", choice.Elem(), func(v reflect.Value) reflect.Value { return choose(v.FieldByIndex(f.Index), choice) })
				}
			}
		}
		if len(all) == 0 { // its presence is its value
			all = append(all, edit{"", func(reflect.Value) {}})
		}
	default:
		all = append(all, edit{"", changeValue})
	}
	return all
}

// choicesOf returns the types that a oneof of a message can have.
func choicesOf(message, oneof reflect.Type) (all []reflect.Type) {
	m, _ := reflect.New(message).Interface().(interface{ XXX_OneofWrappers() []any })
	for _, wrapper := range m.XXX_OneofWrappers() {
		if reflect.TypeOf(wrapper).Implements(oneof) {
			all = append(all, reflect.TypeOf(wrapper))
		}
	}
	return all
}

func choose(oneof reflect.Value, choice reflect.Type) reflect.Value {
	if oneof.IsNil() || oneof.Elem().Type() != choice {
		oneof.Set(reflect.New(choice.Elem()))
	}
	return oneof.Elem().Elem()
}

func changeValue(v reflect.Value) {
	switch {
	case v.CanInt():
		v.SetInt(v.Int() + 1)
	case v.CanUint():
		v.SetUint(v.Uint() + 1)
	case v.CanFloat():
		v.SetFloat(v.Float() + 0.5)
	case v.Kind() == reflect.Bool:
		v.SetBool(!v.Bool())
	case v.Kind() == reflect.String:
		v.SetString(v.String() + "x")
	case v.Kind() == reflect.Slice:
		v.SetBytes(append(slices.Clone(v.Bytes()), 'x'))
	default:
		if v.IsNil() {
			v.Set(reflect.MakeMap(v.Type()))
		}
		key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
		changeValue(key)
		editsOf(value.Type())[0].apply(value)
		v.SetMapIndex(key, value)
	}
}

// deployable lists the fields of a service's spec that the scope of a stack may change.
func deployable() []string {
	return []string{
		".Replicated.Replicas", ".Task.Container.Image", ".Task.Container.PullOptions.RegistryAuth", ".Task.ForceUpdate",
		".Task.Placement.Platforms.Architecture", ".Task.Placement.Platforms.Os",
	}
}

// isRespelling reports whether an edit of the test's service leaves its meaning as it is, since engines ignore the field.
func isRespelling(path string) bool {
	return strings.HasSuffix(path, ".Mounts.BindOptions.Createmountpoint")
}

// scopeFixture is a manager with an object of each kind that clients can write.
type scopeFixture struct {
	running
	t     *testing.T
	admin *grpc.ClientConn
}

func newScopeFixture(t *testing.T) scopeFixture {
	t.Helper()
	m := start(t, t.TempDir()+"/m", manager.Config{})
	eventually(t, func() bool { return m.Cluster() != nil })
	f := scopeFixture{m, t, m.control(t)}
	for _, name := range []string{"shop", "blog"} {
		f.require(deploy(t, f.admin, stack(name, "data")))
	}
	for _, kind := range []string{"job", "shared", "queue", "other"} {
		must(txn(t, f.admin, creating(&api.Extension{Annotations: api.Annotations{Name: kind}})))
		must(txn(t, f.admin, creating(resource(kind, "own-1", "a")), creating(resource(kind, "their-1", "a"))))
	}
	web := f.service("shop_web")
	must(txn(t, f.admin, creating(&api.Task{ServiceID: web.ID, Spec: web.Spec.Task, ServiceAnnotations: web.Spec.Annotations})))
	must(txn(t, f.admin, creating(&api.Volume{Spec: api.VolumeSpec{
		Annotations: api.Annotations{Name: "disk", Labels: map[string]string{kinds.StackLabel: "blog"}}, Driver: &api.Driver{Name: "csi"},
		AccessMode: &api.VolumeAccessMode{AccessType: &api.VolumeAccessMode_Mount{Mount: &api.VolumeAccessMode_MountVolume{}}},
	}})))
	return f
}

func (f scopeFixture) require(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f scopeFixture) objects() (all []state.Object) {
	for _, table := range store.Tables() {
		all = slices.AppendSeq(all, table.After(f.Root(), ""))
	}
	return all
}

func label(o state.Object) string {
	return store.KindOf(o).Noun + " " + kinds.QualifiedName(kinds.ResourceKind(o), store.KindOf(o).Name(o))
}

// TestScopeChecksEveryField gives the check of the changes each field of each object. Unlike with a real write, no validation comes first.
func TestScopeChecksEveryField(t *testing.T) {
	t.Parallel()
	f, checker := newScopeFixture(t), rights.Checker{Differ: fielddiff.New(must(descriptors.New()))}
	objects := append(f.objects(), &api.Swarm{ID: "s"}, &api.LocalVolume{ID: "v"})
	for _, table := range store.Tables() {
		if !slices.ContainsFunc(objects, func(o state.Object) bool { return store.KindOf(o).Number == table.Kind() }) {
			t.Errorf("the test has no %s", table.Noun())
		}
	}
	passed := func(s *api.ClientScope) map[string][]string {
		caller := call.Caller{Identity: ca.Identity{Name: "u", Role: ca.Scoped}, Proof: ca.Proof{Scope: must(scope.Encode(s))}}
		all := map[string][]string{}
		for _, o := range objects {
			try := func(what string, before, after state.Object) {
				if checker.Changes(caller, []state.Change{{Kind: store.KindOf(o).Number, Old: before, New: after}}) == nil {
					all[label(o)] = append(all[label(o)], what)
				}
			}
			try("create", nil, o)
			try("remove", o, nil)
			for _, e := range editsOf(reflect.TypeOf(o)) {
				changed := store.KindOf(o).Copy(o)
				e.apply(reflect.ValueOf(changed))
				try(e.path, o, changed)
			}
		}
		return all
	}

	got := passed(programScope())
	want := []string{
		"extension job", "extension shared", "resource job/own-1", "resource job/their-1", "resource shared/own-1",
	}
	if !slices.Equal(slices.Sorted(maps.Keys(got)), want) || !slices.Equal(got["extension job"], []string{"create"}) {
		t.Errorf("a program may write %v", got)
	}
	if slices.Contains(got["resource job/own-1"], ".Kind") {
		t.Error("a program may move a resource to another kind")
	}

	got = passed(deployerScope())
	var spec, records []string
	for _, path := range got["service shop_web"] {
		if rest, inSpec := strings.CutPrefix(path, ".Spec."); !inSpec {
			records = append(records, strings.Split(path+".", ".")[1])
		} else if !isRespelling(path) {
			spec = append(spec, "."+rest)
		}
	}
	if slices.Sort(spec); !slices.Equal(spec, deployable()) {
		t.Errorf("a deployer may change these fields of a spec: %v", spec)
	}
	// TestScopeThroughEveryDoor shows that only the managers write these.
	want = []string{
		"CanaryDroppedAt", "FailedCanary", "JobRuns", "JobStatus", "Meta", "NextRun", "PreviousSpecAborted", "PreviousSpecVersion", "Rotations",
		"SpecVersion", "StartedAt", "StoppedAt", "SuspendedByDeployment", "UpdateStatus", "Verdict", "VersionRecords",
	}
	if slices.Sort(records); !slices.Equal(slices.Compact(records), want) {
		t.Errorf("a deployer's write may change these records of a service: %v", records)
	}
	if delete(got, "service shop_web"); !reflect.DeepEqual(got, map[string][]string{"release shop.1": {"create"}}) {
		t.Errorf("a deployer may also write %v", got)
	}
}

// door is a way to write an object.
type door func(t *testing.T, conn *grpc.ClientConn, o state.Object) error

func doors() map[string]door {
	inTxn := func(operation func(state.Object) *holdfast.Operation) door {
		return func(t *testing.T, conn *grpc.ClientConn, o state.Object) error {
			t.Helper()
			_, err := txn(t, conn, operation(o))
			return err
		}
	}
	return map[string]door{
		"update":         inTxn(func(o state.Object) *holdfast.Operation { return updating(o, false) }),
		"update of spec": inTxn(func(o state.Object) *holdfast.Operation { return updating(o, true) }),
		"sent together": func(t *testing.T, conn *grpc.ClientConn, o state.Object) error {
			t.Helper()
			request := &holdfast.TxnRequest{Operations: []*holdfast.Operation{updating(o, false)}}
			_, err := holdfast.NewWritesClient(conn).Send(t.Context(), &holdfast.SendRequest{Writes: []holdfast.Write{
				{Method: holdfast.Objects_Txn_FullMethodName, Request: must(request.Marshal())},
			}})
			return err
		},
		"control": func(t *testing.T, conn *grpc.ClientConn, o state.Object) (err error) {
			t.Helper()
			if s, ok := o.(*api.Service); ok { // TestAccess shows that the other methods are closed
				_, err = api.NewControlClient(conn).UpdateService(t.Context(), &api.UpdateServiceRequest{
					ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: &s.Spec,
				})
			}
			return err
		},
	}
}

// TestScopeThroughEveryDoor changes each field of each object through each call that takes objects, and looks at what is stored.
func TestScopeThroughEveryDoor(t *testing.T) {
	t.Parallel()
	f := newScopeFixture(t)
	for user, c := range map[string]struct {
		scope *api.ClientScope
		want  []string
	}{
		"app": {programScope(), []string{"resource job/own-1", "resource job/their-1", "resource shared/own-1"}},
		"ci":  {deployerScope(), []string{"service shop_web"}},
	} {
		conn := f.as(t, f.scoped(t, user, c.scope))
		for name, write := range doors() {
			changed := map[string][]string{}
			for _, o := range f.objects() {
				for _, path := range f.writeEachField(user, o, func(edited state.Object) { _ = write(t, conn, edited) }) {
					changed[label(o)] = append(changed[label(o)], path)
				}
			}
			want := c.want
			if user == "app" && name == "control" {
				want = nil
			}
			if got := slices.Sorted(maps.Keys(changed)); !slices.Equal(got, want) {
				t.Errorf("%s, %s: changed %v", user, name, changed)
			}
			if user == "ci" {
				checkDeployable(t, name, changed["service shop_web"], ".Spec")
			}
		}
	}
}

// writeEachField writes an object once for each field, and returns the fields with which the user has changed anything in the store.
func (f scopeFixture) writeEachField(user string, o state.Object, write func(state.Object)) (paths []string) {
	k := store.KindOf(o)
	table := store.TableOf(k.Number)
	for _, e := range editsOf(reflect.TypeOf(o)) {
		before := f.Root()
		edited := k.Copy(query.Redact(table.Get(before, o.GetID())))
		e.apply(reflect.ValueOf(edited))
		if r, ok := edited.(*api.Resource); ok && r.TTL != nil && r.TTL.Seconds <= 1 { // it must not expire during the test
			r.TTL.Seconds += 3600
		}
		write(edited)
		log, _ := store.LogOf(f.Root())
		for revision := range log.Between(before.Revision(), log.Revision()) {
			if revision.Request.Caller == user {
				paths = append(paths, e.path)
				f.undo(o)
			}
		}
	}
	return paths
}

// undo gives an object its first state again, as an admin.
func (f scopeFixture) undo(o state.Object) {
	k := store.KindOf(o)
	first := k.Copy(o)
	first.SetMeta(store.TableOf(k.Number).Get(f.Root(), o.GetID()).GetMeta())
	if s, ok := first.(*api.Service); ok { // without credentials, it would keep the present ones
		s.Spec.Task.GetContainer().PullOptions = &api.ContainerSpec_PullOptions{RegistryAuth: "first"}
	}
	must(txn(f.t, f.admin, updating(first, k.Number != resources)))
}

func checkDeployable(t *testing.T, door string, paths []string, prefix string) {
	t.Helper()
	var got []string
	for _, path := range slices.DeleteFunc(paths, isRespelling) {
		got = append(got, strings.TrimPrefix(path, prefix))
	}
	if slices.Sort(got); !slices.Equal(got, deployable()) {
		t.Errorf("%s: a deployer has changed %v, want %v", door, got, deployable())
	}
}

// TestScopeThroughStacks changes each field of each spec in a deployment, and then goes back to an admin's version with that change.
func TestScopeThroughStacks(t *testing.T) {
	t.Parallel()
	f := newScopeFixture(t)
	ci := f.as(t, f.scoped(t, "ci", deployerScope()))
	specs := func() (all []string) {
		for _, o := range f.objects() {
			if _, isRelease := o.(*api.Release); !isRelease {
				all = append(all, fmt.Sprint(o.GetID(), o.GetMeta().SpecVersion.Index))
			}
		}
		return all
	}
	kept := []string{".Task.Container.PullOptions.RegistryAuth", ".Task.ForceUpdate"} // if a deployment has none, so nothing can go back
	passed, refused := map[string][]string{}, map[string]int{}
	try := func(door, path string, write func() error) {
		before := specs()
		if err := errkind.FromStatus(write()); errkind.Is(err, errkind.NotAllowed) {
			refused[door]++
		}
		if !slices.Equal(specs(), before) {
			passed[door] = append(passed[door], path)
			f.require(deploy(t, f.admin, stack("shop", "data")))
		}
	}
	for _, e := range editsOf(reflect.TypeFor[*holdfast.DeployRequest]()) {
		r := stack("shop", "data")
		e.apply(reflect.ValueOf(r))
		try("deploy", e.path, func() error { return deploy(t, ci, r) })

		path, isOfService := strings.CutPrefix(e.path, ".Services")
		if !isOfService || path == ".Annotations.Name" || slices.Contains(kept, path) {
			continue
		}
		for door, goBack := range waysBack(t, f, ci) {
			if before := specs(); deploy(t, f.admin, r) != nil || slices.Equal(specs(), before) {
				break
			}
			f.require(deploy(t, f.admin, stack("shop", "data")))
			try(door, e.path, goBack)
		}
	}
	checkDeployable(t, "deploy", passed["deploy"], ".Services")
	for door := range waysBack(t, f, ci) {
		checkDeployable(t, door, append(passed[door], kept...), ".Services")
	}
	for door, n := range refused {
		if n < 50 { // validation refuses the other edits first
			t.Errorf("%s: the scope has refused only %d edits", door, n)
		}
	}
}

func waysBack(t *testing.T, f scopeFixture, conn *grpc.ClientConn) map[string]func() error {
	t.Helper()
	return map[string]func() error{
		"stack rollback": func() error {
			_, err := holdfast.NewStacksClient(conn).Rollback(t.Context(), &holdfast.RollbackRequest{Name: "shop"})
			return err
		},
		"service rollback": func() error {
			s := f.service("shop_web")
			_, err := api.NewControlClient(conn).UpdateService(t.Context(), &api.UpdateServiceRequest{
				ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Rollback: api.UpdateServiceRequest_PREVIOUS,
			})
			return err
		},
		"restore": func() error {
			s := f.service("shop_web")
			_, err := txn(t, conn, restoring(holdfast.Kind_KIND_SERVICE, s.ID, s.Meta.Generation-1))
			return err
		},
	}
}
