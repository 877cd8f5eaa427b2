package dockerapi_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os/user"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

func (f *front) service(name string) *api.Service {
	return must(f.client.Resolve(f.t.Context(), holdfast.Kind_KIND_SERVICE, name)).GetService()
}

// The errors have the statuses and the words that clients look for.
func TestErrors(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	f.want("POST /services/create", service("web", "app:1"), 201)
	f.want("POST /configs/create", `{"Name":"c","Data":"YQ=="}`, 201)
	web := f.update("/services/web")
	for _, c := range []struct {
		line, body string
		status     int
		text       string
	}{
		{"GET /v1.24/services/none", "", 404, `{"message":"service none not found"}`},
		{"GET /v1.99/services", "", 400, "too new"},
		{"GET /v1.23/services", "", 400, "too old"},
		{"GET /containers/json", "", 404, "--docker-engine"},
		{"GET /services?" + filter(`{"colour":["red"]}`), "", 400, "invalid filter 'colour'"},
		{"GET /events?since=yesterday", "", 400, "since"},
		{"POST /services/create", service("web", "app:1"), 409, "name conflicts with an existing object"},
		{"POST /services/create", service("db", ""), 400, "service db: spec.task.container.image"},
		{"POST /services/create", strings.Repeat(" ", 2<<20+1), 413, "2 MiB"},
		{"POST /services/web/update?version=1", service("web", "app:2"), 500, "update out of sequence"},
		{web + "&rollback=previous", "", 400, "does not have a previous spec"},
		{web, service("other", "app:1"), 501, "renaming services is not supported"},
		{web, service("web", "app:1", `"Mode":{"Global":{}}`), 501, "service mode change is not allowed"},
		{f.update("/configs/c"), `{"Name":"c","Data":"Yg=="}`, 400, "only updates to Labels are allowed"},
		{f.update("/nodes/vm"), `{"Role":"worker","Availability":"active"}`, 400, "ctl member rm"},
		{"POST /swarm/init", "", 503, "already part of a swarm"},
	} {
		f.want(c.line, c.body, c.status, c.text)
	}
}

// An update through a follower keeps what Docker's JSON lacks, and the history names the user.
func TestUpdate(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{}).follower()
	const none = `"Mode":{"Replicated":{"Replicas":0}}`
	f.want("POST /services/create", service("web", "app:1", none), 201)
	s := f.service("web")
	s.Spec.Rebalance, s.Spec.Task.GetContainer().CapabilityAdd = true, []string{"CAP_NET_ADMIN"}
	must(f.client.Control().UpdateService(t.Context(), &api.UpdateServiceRequest{ServiceID: s.ID, ServiceVersion: &s.Meta.Version, Spec: &s.Spec}))
	f.want(f.update("/v1.40/services/web"), service("web", "app:2", none), 200)
	s = f.service("web")
	if c := s.Spec.Task.GetContainer(); c.Image != "app:2" || len(c.CapabilityAdd) != 1 || !s.Spec.Rebalance || s.Meta.SpecActor != must(user.Current()).Username {
		t.Errorf("the service is %v", s)
	}
	// A script that deploys and rolls back must not take back the update before.
	f.want(f.update("/v1.40/services/web"), service("web", "app:2", none), 200)
	f.want(f.update("/services/web")+"&rollback=previous", "", 200)
	f.want("GET /services/web", "", 200, "app:2", "!app:1")
}

// What a script does to the node that docker info names reaches the engine on that machine, which runs the tasks.
func TestUpdateOfSelf(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	f.setScene()
	f.want(f.update("/nodes/vm"), `{"Labels":{"own":"1","a":"mine","c":"d"},"Role":"worker","Availability":"active"}`, 200)
	f.want(f.update("/nodes/"+f.NodeID), `{"Labels":{"a":"b","proxy":"true"},"Role":"manager","Availability":"pause"}`, 200)
	f.want("GET /nodes/vm", "", 200, `{"Labels":{"a":"mine","own":"1","proxy":"true"},"Role":"worker","Availability":"pause"}`)
}

// Proxies go on finding the services while there is no leader.
func TestReadsWithoutLeader(t *testing.T) {
	t.Parallel()
	first := start(t, manager.Config{})
	f := first.follower()
	f.want("POST /services/create", service("web", "app:1"), 201)
	age := func() string {
		reply := must(f.open("GET /services/web", ""))
		defer reply.Body.Close()
		return reply.Header.Get("Holdfast-State-Age")
	}
	if got := age(); got != "" {
		t.Errorf("a current answer has the age %q", got)
	}
	began := time.Now()
	if err := first.Stop(); err != nil {
		t.Fatal(err)
	}
	testcluster.Wait(t, "the loss of the leader", func(context.Context) error {
		if got := f.want("GET /info", "", 200); !strings.Contains(got, "does not have a leader") {
			return errors.New(got)
		}
		return nil
	})
	f.want("GET /services?status=true", "", 200, "app:1")
	if seconds, err := strconv.Atoi(age()); err != nil || seconds < 0 || float64(seconds) > time.Since(began).Seconds() {
		t.Errorf("the age is %d, %v", seconds, err)
	}
	f.want("GET /nodes", "", 200, `"State":"unknown"`, `"Reachability":"unknown"`, `!"ready"`, `!"Leader":true`, `!"reachable"`)
	f.want("DELETE /services/web", "", 503, "The swarm does not have a leader")
}

// docker stack rm removes a network right after its service, and then waits until no task is listed.
func TestRemoveStack(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	f.want("POST /networks/create", `{"Name":"back","Driver":"overlay"}`, 201)
	f.want("POST /services/create", `{"Name":"web","TaskTemplate":{"ContainerSpec":{"Image":"app"},"Networks":[{"Target":"back"}]}}`, 201)
	events := must(f.open("GET /events?since=0&"+filter(`{"type":["task"],"service":["web"]}`), ""))
	defer events.Body.Close()
	if got := must(bufio.NewReader(events.Body).ReadString('\n')); !strings.Contains(got, `"Type":"task"`) || !strings.Contains(got, `"name":"web.1"`) {
		t.Errorf("the first event is %s", got)
	}
	f.want("GET /tasks", "", 200, "pending", "!0001-01-01")
	f.want("DELETE /networks/back", "", 400, "in use")
	f.want("DELETE /services/web", "", 200)
	f.want("DELETE /networks/back", "", 204)
}

func TestEvents(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	now := func() string {
		at := time.Now()
		return fmt.Sprintf("%d.%09d", at.Unix(), at.Nanosecond())
	}
	f.want("POST /secrets/create", `{"Name":"early","Data":"YQ=="}`, 201)
	must(f.client.Cluster().Compact(t.Context(), &holdfast.CompactRequest{}))
	f.want("POST /services/create", service("web", "app:1"), 201)
	live := must(f.open("GET /events?"+filter(`{"event":["create","remove"]}`), ""))
	defer live.Body.Close()
	since := now()
	f.want(f.update("/services/web"), service("web", "app:2"), 200)
	until := now()
	f.want("DELETE /services/web", "", 200)
	if got := must(bufio.NewReader(live.Body).ReadString('\n')); !strings.Contains(got, `"Type":"service","Action":"remove"`) {
		t.Errorf("the first live event is %s", got)
	}
	f.want("GET /events?since="+since+"&until="+until, "", 200, `"image.new":"app:2","image.old":"app:1"`, "!create", "!remove", "!replicas")
	f.want("GET /events?since=1&until="+now(), "", 200, "create", "update", "remove", `!"task"`)
	f.want("GET /events?until="+now()+"&"+filter(`{"service":["other"]}`), "", 200, "!web") // no ID begins with "o"
}

// Streams cannot use up the calls that other requests need.
func TestStreamsAreBounded(t *testing.T) {
	t.Parallel()
	f := start(t, manager.Config{})
	for range 500 {
		defer must(f.open("GET /events", "")).Body.Close()
	}
	f.want("GET /events", "", 429, "limit of 500 log and event streams")
	f.want("POST /services/create", service("web", "app:1"), 201)
}

// No request makes a handler panic.
func FuzzRequest(f *testing.F) {
	for _, seed := range [][2]string{
		{"POST /services/create", `{"TaskTemplate":{"ContainerSpec":{"Image":"a","Secrets":[null],"Ulimits":[null]}}}`},
		{"POST /networks/create", `{"Driver":"overlay","Name":"n","IPAM":{"Config":[{}]}}`},
		{"POST /nodes/vm/update?version=1", "null"},
		{"POST /secrets/create", "[]"},
		{"GET /v1.41", ""},
		{"GET /v1.41//nodes/%00", ""},
		{"GET /networks?" + filter(`{"dangling":{"1":true},"name":null}`), ""},
		{"GET /tasks?" + filter(`{"service":[""]}`), ""},
		{"GET /events?until=1.5&filters=null", ""},
	} {
		f.Add(seed[0], seed[1])
	}
	server := start(f, manager.Config{})
	f.Fuzz(func(t *testing.T, line, body string) {
		asking := *server
		asking.t = t
		if reply, err := asking.open(line, body); err == nil {
			defer reply.Body.Close()
		}
		if log := server.log.take(); strings.Contains(log, "call panicked") {
			t.Error(log)
		}
	})
}
