package docker

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command/values"
)

func TestValues(t *testing.T) {
	ports := func(list ...string) string {
		var all []*api.PortConfig
		for _, v := range list {
			some, err := values.ParsePorts(v)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, some...)
		}
		return IngressPorts(all)
	}
	task := func(name string) *api.TaskSpec {
		return &api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: name}}}
	}
	job := &api.ServiceSpec{Mode: &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}}
	once := &api.ReplicatedJob{MaxConcurrent: 1, TotalCompletions: 1}
	idleJob := &api.ServiceSpec{Mode: &api.ServiceSpec_ReplicatedJob{ReplicatedJob: once}}
	cluster, long := &api.Cluster{RootCA: api.RootCA{CACert: []byte("new")}}, strings.Repeat("x", 31)
	for _, c := range [][2]string{
		{ports("83:93/udp", "80-82:90-92", "published=1,target=1,mode=host"), "*:80-82->90-92/tcp, *:83->93/udp"},
		{ports("81:80", "80:80", "82:9"), "*:80-81->80/tcp, *:82->9/tcp"},
		{Image(task("library/a:1@sha256:0"), false), "a:1"},
		{Image(task("a:1@sha256:0"), true), "a:1@sha256:0"},
		{Image(task("a@sha256:0"), false), "a@sha256:0"},
		{taskError(long, false), `"` + long[:29] + `…"`},
		{taskError(long, true), `"` + long + `"`},
		{Replicas(job, &Status{RunningTasks: 1, DesiredTasks: 2, CompletedTasks: 3}), "1/2 (3/5 completed)"},
		{Replicas(idleJob, &Status{CompletedTasks: 1}), "0/1 (1/1 completed)"},
		{tlsStatus("old", cluster), "Needs Rotation"},
		{tlsStatus("new", cluster), "Ready"},
	} {
		if c[0] != c[1] {
			t.Errorf("got %s, want %s", c[0], c[1])
		}
	}
}
