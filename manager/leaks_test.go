package manager_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/ca"
	"holdfast/internal/manager/server/call"
	"holdfast/internal/model/kinds"
	"holdfast/internal/wire"
	"holdfast/internal/wire/codec"
	"holdfast/manager"
	"holdfast/manager/state/store"
)

const planted = "pl4nted"

// stackWith returns a request for a stack that has a password wherever people put one.
func stackWith(name, password string) *holdfast.DeployRequest {
	r := stack(name, "data")
	r.Compose = "services: {web: {environment: {PASSWORD: " + password + "}}}"

	spec := &r.Services[0].Task
	spec.LogDriver = &api.Driver{Name: "splunk", Options: map[string]string{"splunk-token": password}}
	c := spec.GetContainer()
	c.Env, c.Command, c.Args = []string{"PASSWORD=" + password}, []string{"db -p" + password}, []string{"--password", password}
	c.Healthcheck = &api.HealthConfig{Test: []string{"CMD-SHELL", "ping -a " + password}}
	c.Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: name, Target: "/data", VolumeOptions: &api.Mount_VolumeOptions{
		DriverConfig: &api.Driver{Name: "local", Options: map[string]string{"type": "cifs", "o": "password=" + password}},
	}}}
	return r
}

// plantedCluster has the password in the stack bank, in the removed stack gone, and in the cluster's settings.
type plantedCluster struct {
	running
	docker, http string // HOST:PORT
	objects      []kinds.Object
	before       uint64 // a revision at which gone exists
}

func freeAddress(t *testing.T) string {
	t.Helper()
	l := must((&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0"))
	defer l.Close()
	return l.Addr().String()
}

func plantPassword(t *testing.T) plantedCluster {
	t.Helper()
	c := plantedCluster{docker: freeAddress(t), http: freeAddress(t)}
	c.running = start(t, filepath.Join(t.TempDir(), "m"), manager.Config{
		Docker: manager.Docker{Listen: []string{"tcp://" + c.docker}}, HTTP: manager.HTTP{Listen: []string{"tcp://" + c.http}},
	})
	eventually(t, func() bool { return c.Cluster() != nil })
	admin := c.control(t)

	for _, r := range []*holdfast.DeployRequest{
		stackWith("shop", "own-value"), stackWith("bank", planted+"1"), stackWith("bank", planted+"2"), stackWith("gone", planted),
	} {
		if err := deploy(t, admin, r); err != nil {
			t.Fatal(err)
		}
	}
	eventually(t, func() bool {
		cluster := c.Cluster().Copy()
		cluster.Spec.TaskDefaults.LogDriver = &api.Driver{Name: "splunk", Options: map[string]string{"splunk-token": planted}}
		_, err := txn(t, admin, updating(cluster, true))
		return err == nil
	})

	// An engine has quoted the password, and the managers have quoted the engine.
	const failure = `starting container failed: exec: "db -p` + planted + `": not found`
	bank := c.service("bank_web")
	must(txn(t, admin, creating(&api.Task{
		ServiceID: bank.ID, Slot: 1, Spec: bank.Spec.Task, ServiceAnnotations: bank.Spec.Annotations, DesiredState: api.TaskState_RUNNING,
		Status: api.TaskStatus{State: api.TaskState_FAILED, Err: failure}, SlotState: &api.SlotState{Crashes: 5},
	})))
	eventually(t, func() bool {
		s := c.service("bank_web")
		s.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED, Message: "task bank_web.1: " + failure}
		_, err := txn(t, admin, updating(s, false))
		return err == nil
	})

	// The managers explain why this task does not run by quoting its health check.
	lone := stackWith("lone", "").Services[0]
	lone.Task = api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{
		Image: "app:1", Healthcheck: &api.HealthConfig{Test: []string{"ping -a " + planted}},
	}}}
	lone.GetReplicated().Replicas = 1
	must(txn(t, admin, creating(&api.Service{Spec: lone})))
	must(txn(t, admin, creating(&api.Task{
		ServiceID: c.service("lone_web").ID, Slot: 1, Spec: lone.Task, DesiredState: api.TaskState_RUNNING,
		Status: api.TaskStatus{State: api.TaskState_STARTING},
	})))

	root := c.Root()
	c.before = root.Revision()
	for _, table := range store.Tables() {
		for o := range table.After(root, "") {
			c.objects = append(c.objects, o)
		}
	}
	must(holdfast.NewStacksClient(admin).Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "gone", KeepHistory: true}))
	return c
}

// requests returns the requests that may bring the password to light, by the name of their method.
func (c plantedCluster) requests() map[string][]any {
	all := map[string][]any{}
	add := func(method string, requests ...any) { all[method] = append(all[method], requests...) }

	var watched []*api.WatchRequest_WatchEntry
	for _, kind := range []string{"service", "task", "cluster"} {
		watched = append(watched, &api.WatchRequest_WatchEntry{Kind: kind, Action: 7})
	}
	add("docker.swarmkit.v1.Watch/Watch", &api.WatchRequest{Entries: watched, ResumeFrom: &api.Version{Index: 1}, IncludeOldObject: true})
	for _, w := range []*holdfast.CreateWatcher{{Initial: true}, {Previous: true, Start: &holdfast.CreateWatcher_After{}}} {
		add("holdfast.v1.Watch/Watch", &holdfast.WatchRequest{Request: &holdfast.WatchRequest_Create{Create: w}})
	}

	for _, table := range store.Tables() {
		list := &holdfast.ListRequest{Kind: table.Kind()}
		add("holdfast.v1.Objects/List", list, &holdfast.ListRequest{Kind: table.Kind(), Specs: true})
		add("holdfast.v1.Objects/Scan", list)
		read := &holdfast.ReadOperation{Op: &holdfast.ReadOperation_List{List: list}}
		add("holdfast.v1.Objects/Read", &holdfast.ReadRequest{Operations: []*holdfast.ReadOperation{read}})
	}
	add("holdfast.v1.Objects/History", &holdfast.HistoryRequest{Fields: true, Timeline: &holdfast.Timeline{}})
	for from := range c.before {
		add("holdfast.v1.Objects/Diff", &holdfast.DiffRequest{From: from})
	}

	for _, o := range c.objects {
		k, id := store.KindOf(o), o.GetID()
		add("holdfast.v1.Objects/Get", &holdfast.GetRequest{Kind: k.Number, ID: id})
		add("holdfast.v1.Objects/History", &holdfast.HistoryRequest{Kind: k.Number, ID: id, Fields: true})
		add("holdfast.v1.Objects/Diff", &holdfast.DiffRequest{Kind: k.Number, ID: id})
		add("holdfast.v1.Objects/Txn", &holdfast.TxnRequest{Operations: []*holdfast.Operation{restoring(k.Number, id, 1), dryRun()}})
		switch o := o.(type) {
		case *api.Service:
			add("docker.swarmkit.v1.Control/GetService", &api.GetServiceRequest{ServiceID: id})
			add("docker.swarmkit.v1.Control/ListServiceStatuses", &api.ListServiceStatusesRequest{Services: []string{id}, Notes: true})
		case *api.Task:
			add("docker.swarmkit.v1.Control/GetTask", &api.GetTaskRequest{TaskID: id})
		case *api.Cluster:
			add("docker.swarmkit.v1.Control/GetCluster", &api.GetClusterRequest{ClusterID: o.ID})
		}
	}

	for _, name := range []string{"shop", "bank", "gone"} {
		// The request names a service of bank, in the hope of being shown how it differs.
		request := stack(name, "data")
		request.Services[0].Annotations.Name, request.DryRun = "bank_web", true
		add("holdfast.v1.Stacks/Deploy", request)
		add("holdfast.v1.Stacks/Compare", &holdfast.CompareStackRequest{Name: name, Request: request})
		add("holdfast.v1.Stacks/Compare", &holdfast.CompareStackRequest{Name: name, From: 1})
		add("holdfast.v1.Stacks/Rollback", &holdfast.RollbackRequest{Name: name, Number: 1, DryRun: true})
		add("holdfast.v1.Stacks/History", &holdfast.StackHistoryRequest{Name: name})
		add("holdfast.v1.Stacks/GetRelease", &holdfast.GetReleaseRequest{Name: name}, &holdfast.GetReleaseRequest{Name: name, Number: 1})
	}
	return all
}

// answer returns all that a call shows: its replies and its error. A stream is read until it has been silent for a moment.
func answer(ctx context.Context, conn *grpc.ClientConn, method string, request any) (shown string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/"+method)
	if err != nil {
		return err.Error()
	}

	// RecvMsg reports the errors of sending. The end of its requests would end a watch.
	isWatch := strings.HasSuffix(method, "/Watch")
	_ = stream.SendMsg(request)
	if method != "holdfast.v1.Watch/Watch" {
		_ = stream.CloseSend()
	}
	silence := time.AfterFunc(time.Minute, cancel)
	defer silence.Stop()
	for {
		var reply codec.Raw
		if err := stream.RecvMsg(&reply); err != nil {
			return shown + fmt.Sprintf("%+v", errkind.FromStatus(err))
		}
		shown += string(reply)
		if isWatch {
			silence.Reset(2 * time.Second)
		}
	}
}

// everything returns what a certificate is shown, by the method or the route.
func (c plantedCluster) everything(t *testing.T, b ca.Bundle, isAdmin bool) map[string]string {
	t.Helper()
	shown, conn, requests := map[string]string{}, c.as(t, b), c.requests()
	past := metadata.AppendToOutgoingContext(t.Context(), wire.Read, wire.Freshness{Mode: wire.At, Revision: c.before}.String())

	for name, m := range manager.Methods() {
		method := name[1:]
		if isAdmin && len(requests[method]) == 0 && m.Class != call.Reading { // an admin's empty request could change something
			continue
		}
		if len(requests[method]) == 0 {
			requests[method] = []any{&api.HealthCheckRequest{}} // it is empty, so it lists everything
		}
		for _, r := range requests[method] {
			shown[method] += answer(t.Context(), conn, method, r)
			if m.Class == call.Reading && !strings.HasSuffix(method, "/Watch") {
				shown[method] += answer(past, conn, method, r)
			}
		}
	}

	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{
		Certificates:       []tls.Certificate{must(tls.X509KeyPair(b.Chain, b.Key))},
		InsecureSkipVerify: true, //nolint:gosec // the test has started this server
	}}}
	urls := []string{c.http + "/v1/kinds", c.http + "/v1/kinds/service/items"}
	for _, path := range []string{
		"/info", "/swarm", "/services?status=true", "/services/bank_web?insertDefaults=true", "/tasks", "/secrets", "/configs", "/volumes",
		"/events?since=1&until=" + fmt.Sprint(time.Now().Unix()+1), "/containers/json",
	} {
		urls = append(urls, c.docker+path)
	}
	for _, url := range urls {
		reply := must(client.Do(must(http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+url, nil))))
		shown[url[strings.IndexByte(url, '/'):]] = string(must(io.ReadAll(reply.Body)))
		if err := reply.Body.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return shown
}

// No method and no route shows a limited certificate a password of another stack. Each search is known to find it for an admin.
func TestPlantedPassword(t *testing.T) {
	t.Parallel()
	c := plantPassword(t)
	sources := []string{
		"docker.swarmkit.v1.Control/GetService", "docker.swarmkit.v1.Control/ListServices", "docker.swarmkit.v1.Control/GetTask",
		"docker.swarmkit.v1.Control/ListTasks", "docker.swarmkit.v1.Control/GetCluster", "docker.swarmkit.v1.Watch/Watch",
		"holdfast.v1.Watch/Watch", "holdfast.v1.Objects/Get", "holdfast.v1.Objects/List", "holdfast.v1.Objects/Scan", "holdfast.v1.Objects/Read",
		"holdfast.v1.Objects/History", "holdfast.v1.Objects/Diff", "holdfast.v1.Stacks/GetRelease",
		"docker.swarmkit.v1.Control/ListServiceStatuses", "/swarm", "/services?status=true", "/services/bank_web?insertDefaults=true", "/tasks",
	}
	logs, env := &api.ClientGrants{Logs: true}, &api.ClientGrants{Env: true}

	for name, who := range map[string]struct {
		certificate ca.Bundle
		sees        string // the password that every source shows, or ""
	}{
		"admin":               {must(c.Issue("ann", ca.Admin)), planted},
		"read-only with env":  {c.scoped(t, "eve", &api.ClientScope{Allow: env}), planted},
		"stack with env":      {c.scoped(t, "cd", &api.ClientScope{Stacks: []string{"shop"}, Allow: env}), planted},
		"read-only":           {must(c.Issue("sam", ca.Viewer)), ""},
		"read-only with logs": {c.scoped(t, "lou", &api.ClientScope{Allow: logs}), ""},
		"stack":               {c.scoped(t, "ci", deployerScope()), "own-value"},
		"program":             {c.scoped(t, "app", programScope()), ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shown := c.everything(t, who.certificate, name == "admin")
			for source, text := range shown {
				if who.sees != planted && strings.Contains(text, planted) {
					t.Errorf("%s shows the password", source)
				}
				if who.sees == "" && strings.Contains(text, "own-value") {
					t.Errorf("%s shows the password of shop", source)
				}
			}

			expected := sources
			if who.sees != planted {
				expected = []string{"docker.swarmkit.v1.Control/GetService", "holdfast.v1.Objects/History", "holdfast.v1.Stacks/GetRelease"}
			}
			for _, source := range expected {
				if !strings.Contains(shown[source], who.sees) {
					t.Errorf("%s does not show %s: %.300q", source, who.sees, shown[source])
				}
			}
		})
	}
}

// A selector would reveal a value by what it matches, so none reaches a hidden field.
func TestSelectorsMatchNoHiddenValue(t *testing.T) {
	r := stackWith("bank", planted)
	for _, o := range []kinds.Object{
		&api.Service{Spec: r.Services[0]}, &api.Task{Spec: r.Services[0].Task, Status: api.TaskStatus{Err: planted}},
		&api.Volume{Spec: api.VolumeSpec{Driver: r.Services[0].Task.LogDriver}}, &api.Release{Failure: planted},
	} {
		for _, f := range store.KindOf(o).Fields {
			if values := f.Values(o); strings.Contains(strings.Join(values, " "), planted) {
				t.Errorf("the field %s of a %s has %q", f.Name, store.KindOf(o).Noun, values)
			}
		}
	}
}

// Not even an admin can overwrite a value with what a read-only user has read.
func TestHiddenValuesAreNotWrittenBack(t *testing.T) {
	t.Parallel()
	c := plantPassword(t)
	ctx, admin, viewer := t.Context(), c.control(t), c.as(t, must(c.Issue("sam", ca.Viewer)))
	stored := c.service("bank_web")
	s := must(api.NewControlClient(viewer).GetService(ctx, &api.GetServiceRequest{ServiceID: stored.ID})).Service
	cluster := must(api.NewControlClient(viewer).ListClusters(ctx, &api.ListClustersRequest{})).Clusters[0]
	release := must(holdfast.NewStacksClient(viewer).GetRelease(ctx, &holdfast.GetReleaseRequest{Name: "bank"}))
	onlyPrevious := stored.Copy()
	onlyPrevious.PreviousSpec = s.PreviousSpec

	update := &api.UpdateServiceRequest{ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: &s.Spec}
	write := holdfast.Write{Method: api.Control_UpdateService_FullMethodName, Request: must(update.Marshal())}
	batch := &holdfast.SendRequest{Writes: []holdfast.Write{write}}
	inTxn := func(o kinds.Object, specOnly bool) any {
		return &holdfast.TxnRequest{Operations: []*holdfast.Operation{updating(o, specOnly)}}
	}
	for method, requests := range map[string][]any{
		"docker.swarmkit.v1.Control/UpdateService": {update},
		"holdfast.v1.Writes/Send":                  {batch},
		"holdfast.v1.Objects/Txn":                  {inTxn(s, true), inTxn(onlyPrevious, false), inTxn(cluster, true)},
		"holdfast.v1.Stacks/Deploy":                {release.Request},
	} {
		for i, r := range requests {
			if got := answer(ctx, admin, method, r); !strings.Contains(got, "would overwrite the real value") {
				t.Errorf("%s, request %d: got %.300q", method, i, got)
			}
		}
	}
	ci := c.as(t, c.scoped(t, "ci", deployerScope()))
	if _, err := txn(t, ci, updating(s, true)); !errkind.Is(err, errkind.NotAllowed) {
		t.Errorf("another stack's certificate gets %v", err)
	}
	own := c.service("shop_web")
	own.Spec.Task.GetContainer().Env = s.Spec.Task.GetContainer().Env
	if _, err := txn(t, ci, updating(own, true)); !errkind.Is(err, errkind.NotAllowed) {
		t.Errorf("a stack's certificate writes the mark to its own service: %v", err)
	}
	if data := must(c.service("bank_web").Marshal()); bytes.Contains(data, []byte("holdfast:hidden")) {
		t.Errorf("the mark was stored: %q", data)
	}
}

func TestGrantOfLogs(t *testing.T) {
	t.Parallel()
	c := plantPassword(t)
	request := &api.SubscribeLogsRequest{Selector: &api.LogSelector{ServiceIDs: []string{c.service("bank_web").ID}}}

	for name, who := range map[string]struct {
		scope     *api.ClientScope
		isAllowed bool
	}{
		"read-only with logs": {&api.ClientScope{Allow: &api.ClientGrants{Logs: true}}, true},
		"read-only with env":  {&api.ClientScope{Allow: &api.ClientGrants{Env: true}}, false},
		"stack with logs":     {&api.ClientScope{Stacks: []string{"shop"}, Allow: &api.ClientGrants{Logs: true}}, true},
		"stack with env":      {&api.ClientScope{Stacks: []string{"shop"}, Allow: &api.ClientGrants{Env: true}}, false},
	} {
		conn := c.as(t, c.scoped(t, "sam", who.scope))
		_, err := must(api.NewLogsClient(conn).SubscribeLogs(t.Context(), request)).Recv()
		if errkind.Is(errkind.FromStatus(err), errkind.NotAllowed) == who.isAllowed {
			t.Errorf("%s: got %v", name, err)
		}
		if _, err := txn(t, conn, updating(c.service("bank_web"), true)); !errkind.Is(err, errkind.NotAllowed) {
			t.Errorf("%s: a write gives %v", name, err)
		}
	}
}
