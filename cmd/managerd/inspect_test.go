package main

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/swarm/follow/swarmdir"
)

func TestInspectSwarm(t *testing.T) {
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	spec := api.ServiceSpec{
		Annotations: api.Annotations{Name: "shop_web", Labels: map[string]string{"com.docker.stack.namespace": "shop"}},
		Task:        api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "nginx:1.29@sha256:0123"}}},
		Mode:        &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}},
	}
	store := &api.StoreSnapshot{
		Clusters: []*api.Cluster{{
			ID: "swarm", Spec: api.ClusterSpec{Annotations: api.Annotations{Name: "default"}},
			RootCA:     api.RootCA{CACert: root.Certificate, CAKey: root.Key, JoinTokens: api.JoinTokens{Manager: "hidden"}},
			UnlockKeys: []*api.EncryptionKey{{Key: []byte("hidden")}},
		}},
		Services: []*api.Service{{ID: "web", Spec: spec}},
		Tasks:    []*api.Task{{ID: "task", ServiceID: "web", DesiredState: api.TaskState_RUNNING, Status: api.TaskStatus{State: api.TaskState_RUNNING}}},
		Secrets:  []*api.Secret{{ID: "password", Spec: api.SecretSpec{Data: []byte("hidden")}}},
	}
	dir := t.TempDir()
	if err := swarmdir.Write(filepath.Join(dir, "swarm"), store, swarmdir.WriteOptions{Addr: "192.0.2.1"}); err != nil {
		t.Fatal(err)
	}
	inspect := func(args ...string) string {
		t.Helper()
		var out, errs bytes.Buffer
		if code := run(t.Context(), append([]string{"inspect-swarm", dir}, args...), &out, &errs); code != exitDone {
			t.Fatalf("exit code %d: %s", code, &errs)
		}
		return out.String()
	}
	text := strings.Join(strings.Fields(inspect()), " ")
	for _, want := range []string{
		"Swarm default (swarm)", "Managers: 192.0.2.1:2377", "1 service, 1 task, 1 node, 1 secret", "shop_web replicated 1/2 nginx:1.29 ",
		"STACK SERVICES shop 1", "ACTIVE manager 192.0.2.1:2377",
	} {
		if !strings.Contains(strings.ToLower(text), strings.ToLower(want)) {
			t.Errorf("%q is missing in %s", want, text)
		}
	}
	var objects map[string][]any
	data := inspect("-o", "json")
	if err := json.Unmarshal([]byte(data), &objects); err != nil {
		t.Fatal(err)
	}
	if len(objects["services"]) != 1 || len(objects["secrets"]) != 1 || len(objects["clusters"]) != 1 {
		t.Errorf("objects are missing: %s", data)
	}
	for _, hidden := range []string{"hidden", "aGlkZGVu", "caKey"} {
		if strings.Contains(data, hidden) {
			t.Errorf("%s is shown", hidden)
		}
	}
	var errs bytes.Buffer
	if code := run(t.Context(), []string{"inspect-swarm", t.TempDir()}, &errs, &errs); code != exitError || !strings.Contains(errs.String(), "hint: ") {
		t.Errorf("an empty folder: exit code %d: %s", code, &errs)
	}
}
