package managerengine

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"testing"

	"google.golang.org/grpc"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/docker/storedlist"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/wire/codec"
	"holdfast/manager/controlapi"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

const password = "the registry's password"

// listWorld is a store with random objects. Its caches live through all changes.
type listWorld struct {
	*rand.Rand
	t       *testing.T
	store   *store.MemoryStore
	calls   Calls
	control *controlapi.Server
}

func (w *listWorld) Read(context.Context) (store.ReadTx, error) { return w.store.Root(), nil }

func oneOf[T any](w *listWorld, values ...T) T { return values[w.IntN(len(values))] }

func (w *listWorld) taskSpec() api.TaskSpec {
	pull := oneOf(w, nil, &api.ContainerSpec_PullOptions{RegistryAuth: password})
	container := &api.ContainerSpec{Image: oneOf(w, "a", "b"), PullOptions: pull}
	usual := api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: container}}
	return oneOf(w, usual, usual, usual, usual, api.TaskSpec{},
		api.TaskSpec{Runtime: &api.TaskSpec_Generic{Generic: &api.GenericRuntimeSpec{Kind: "plugin"}}},
		api.TaskSpec{Runtime: &api.TaskSpec_Attachment{Attachment: &api.NetworkAttachmentSpec{}}})
}

func (w *listWorld) service(id string) *api.Service {
	s := &api.Service{
		ID: id, Spec: api.ServiceSpec{Annotations: api.Annotations{Name: id}, Task: w.taskSpec()},
		PreviousSpec: oneOf(w, nil, &api.ServiceSpec{Task: w.taskSpec()}),
		RolledOut:    oneOf(w, nil, &api.RolledOut{Task: new(w.taskSpec())}),
		UpdateStatus: oneOf(w, nil, &api.UpdateStatus{State: api.UpdateStatus_UpdateState(w.Int32N(7)), Dismissed: w.IntN(2) == 0}),
		Verdict:      oneOf(w, nil, &api.Verdict{State: api.Verdict_FAILED}, &api.Verdict{Cause: api.Verdict_FAILED_JOB}),
	}
	s.Spec.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: w.Uint64N(3)}}
	if w.IntN(3) == 0 {
		s.Spec.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: 5 + w.Uint64N(9)}}
	}
	return s
}

func (w *listWorld) task(id string) *api.Task {
	return &api.Task{
		ID: id, Spec: w.taskSpec(), ServiceID: fmt.Sprint("s", w.IntN(6)), NodeID: oneOf(w, "", "n0", "n1"), Slot: w.Uint64N(3),
		JobIteration: oneOf(w, nil, &api.Version{}), DesiredState: oneOf(w, api.TaskState_RUNNING, api.TaskState_REMOVE),
		Status: oneOf(w, api.TaskStatus{},
			api.TaskStatus{State: api.TaskState_PENDING, Message: "waiting for a node", Err: "no suitable node: 1 node is down"},
			api.TaskStatus{State: api.TaskState_ASSIGNED, Message: "assigned to n1"},
			api.TaskStatus{State: api.TaskState_RUNNING, Message: "started"},
			api.TaskStatus{State: api.TaskState_COMPLETE}),
	}
}

// change creates, replaces or removes some objects.
func (w *listWorld) change(tx *store.Tx) (err error) {
	node := &api.Node{ID: oneOf(w, "n0", "n1"), Status: api.NodeStatus{State: oneOf(w, api.NodeStatus_READY, api.NodeStatus_DOWN)}}
	for _, o := range []state.Object{node, w.service(fmt.Sprint("s", w.IntN(6))), w.task(fmt.Sprint("t", w.IntN(20)))} {
		if w.IntN(2) == 0 {
			continue
		}

		table := store.TableOf(store.KindOf(o).Number)
		switch old := table.Get(tx, o.GetID()); {
		case old == nil:
			_, err = table.Create(tx, o)
		case w.IntN(4) == 0:
			_, err = table.Delete(tx, o.GetID())
		default:
			o.SetMeta(old.GetMeta())
			_, err = table.Update(tx, o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

type listReply interface {
	Marshal() ([]byte, error)
	Unmarshal(data []byte) error
	String() string
}

// ask returns a reply as text, and whether it was made of stored bytes.
func (w *listWorld) ask(role ca.Role, request any, into listReply) (text string, isStored bool) {
	ctx := call.WithCaller(w.t.Context(), call.Caller{Identity: ca.Identity{Role: role}})
	reply := must(w.calls.Unary(ctx, request, &grpc.UnaryServerInfo{}, func(ctx context.Context, request any) (any, error) {
		switch r := request.(type) {
		case *api.ListServicesRequest:
			return w.control.ListServices(ctx, r)
		case *api.ListTasksRequest:
			return w.control.ListTasks(ctx, r)
		case *api.GetTaskRequest:
			return w.control.GetTask(ctx, r)
		}
		return w.control.ListServiceStatuses(ctx, request.(*api.ListServiceStatusesRequest))
	}))

	data, isStored := reply.(codec.Raw)
	if !isStored {
		data = must(reply.(listReply).Marshal())
	}
	if err := into.Unmarshal(data); err != nil || bytes.Contains(data, []byte(password)) {
		w.t.Fatalf("%s gets credentials or a malformed reply: %v, %v", role, into, err)
	}
	return into.String(), isStored
}

// withoutCaches returns the world with servers that have answered nothing yet.
func (w listWorld) withoutCaches() *listWorld {
	w.calls = Calls{Store: w.store, Feeder: &Feeder{}, Lists: &storedlist.Lists{Reader: &w, Root: w.store.Root}}
	w.control = controlapi.New(w.store, &w)
	return &w
}

func TestStoredListsEqualDecodedOnes(t *testing.T) {
	w := listWorld{Rand: rand.New(rand.NewPCG(1, 2)), t: t, store: storetest.New(t)}.withoutCaches()
	for round := range 200 {
		must(w.store.Update(t.Context(), w.change))
		runtimes, limit := oneOf(w, nil, []string{"container"}, []string{"container", ""}, []string{"plugin"}), oneOf[uint32](w, 0, 0, 3, 100)
		statuses := &api.ListServiceStatusesRequest{Services: []string{"s0", "s1", "s2", "s3", "s4", "s5"}[w.IntN(8)/7:]}

		for _, role := range []ca.Role{call.ManagerEngine, call.LocalUser, ca.Admin, ca.Viewer, ca.Scoped, ca.Manager, ca.Worker, ""} {
			// A filter that every object matches selects the ordinary path.
			lists := func(w *listWorld, prefixes ...string) (string, bool) {
				services, a := w.ask(role, &api.ListServicesRequest{
					Limit: limit, Filters: &api.ListServicesRequest_Filters{Runtimes: runtimes, IDPrefixes: prefixes},
				}, &api.ListServicesResponse{})
				tasks, b := w.ask(role, &api.ListTasksRequest{
					Limit: limit, Filters: &api.ListTasksRequest_Filters{Runtimes: runtimes, IDPrefixes: prefixes},
				}, &api.ListTasksResponse{})
				counts, _ := w.ask(role, statuses, &api.ListServiceStatusesResponse{})
				return services + "\n" + tasks + "\n" + counts, a && b
			}

			got, isStored := lists(w)
			if want, isAlsoStored := lists(w.withoutCaches(), "s", "t"); got != want || isAlsoStored {
				t.Fatalf("round %d, role %q: got\n%s\nwant\n%s", round, role, got, want)
			}
			if seesAll := role == call.ManagerEngine || role == call.LocalUser || role == ca.Admin; limit != 3 && isStored != seesAll {
				t.Fatalf("round %d, role %q: the use of stored bytes is %v", round, role, isStored)
			}
		}
	}
}

func TestInspectedTaskEqualsListedOne(t *testing.T) {
	w := listWorld{Rand: rand.New(rand.NewPCG(3, 4)), t: t, store: storetest.New(t)}.withoutCaches()
	for round := range 200 {
		must(w.store.Update(t.Context(), w.change))

		var list api.ListTasksResponse
		w.ask(call.ManagerEngine, &api.ListTasksRequest{Filters: &api.ListTasksRequest_Filters{}}, &list)
		for _, listed := range list.Tasks {
			var one api.GetTaskResponse
			if w.ask(call.ManagerEngine, &api.GetTaskRequest{TaskID: listed.ID}, &one); !one.Task.Equal(listed) {
				t.Fatalf("round %d: got\n%v\nbut the list has\n%v", round, one.Task, listed)
			}
		}
	}
}
