package main

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/root"
	"holdfast/internal/cli"
	"holdfast/internal/testsupport/compat"
	"holdfast/internal/testsupport/inprocess"
	"holdfast/manager"
)

func TestReleasedCommands(t *testing.T) {
	compat.Check(t, "ctl", compat.Commands(root.New(&command.Env{Clock: time.Now})))
}

func TestHelpListsAllFlags(t *testing.T) {
	compat.CheckHelp(t, root.New(&command.Env{Clock: time.Now}), func(args ...string) string {
		var stdout, stderr strings.Builder
		if code := run(args, cli.Streams{In: strings.NewReader(""), Out: &stdout, Err: &stderr}, nil, time.Now); code != 0 {
			t.Errorf("ctl %s: exit code %d: %s", strings.Join(args, " "), code, &stderr)
		}
		return stdout.String()
	})
}

// TestReleasedOutput checks which document each command prints. The fields of nested and omitted values are left to
// TestReleasedJSONFields and TestReleasedProtos.
func TestReleasedOutput(t *testing.T) {
	// Without controllers, nothing changes between two commands, once the leader has recorded the status of its node.
	m, err := manager.Start(t.Context(), manager.Config{StateDir: t.TempDir(), Hostname: "manager1", Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := m.Stop(); err != nil {
			t.Error(err)
		}
	})
	c, err := client.New(client.Options{Endpoints: []string{"unix://" + m.Control}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	inprocess.Eventually(t, func() bool {
		listed, err := c.Control().ListNodes(t.Context(), &api.ListNodesRequest{})
		return err == nil && listed.Nodes[0].ManagerStatus != nil
	})
	createServiceWithTask(t, c)

	environ := []string{"HOME=" + t.TempDir(), "CTL_SOCKET=unix://" + m.Control, noRegistry}
	var lines []string
	for line := range strings.Lines(jsonCommands) {
		var stdout, stderr strings.Builder
		stdin := strings.NewReader("services: {app: {image: app}}") // a Compose file, and as good as any other data for a secret
		code := run(strings.Fields(line), cli.Streams{In: stdin, Out: &stdout, Err: &stderr}, environ, time.Now)
		name := "ctl " + strings.TrimSpace(line)
		var document any
		if err := json.NewDecoder(strings.NewReader(stdout.String())).Decode(&document); err != nil {
			t.Errorf("%s: %v; exit code %d: %s", name, err, code, &stderr)
		}
		lines = append(lines, topLevelFields(name+": ", document)...)
	}
	compat.Check(t, "ctl-output", lines)
}

// jsonCommands run in this order.
const jsonCommands = `network create net -o json
network ls -o json
network ls --format json
network inspect net -o json
secret create key - -o json
secret ls -o json
secret ls --format json
secret inspect key -o json
config create site - -o json
config ls -o json
config ls --format json
config inspect site -o json
config rm site -o json
service create -d --no-resolve-image --name db -o json db
service update -d --label-add a=b web -o json
service ls -o json
service ls --count -o json
service ls --format json
service inspect web -o json
service history web -o json
service diff web -o json
service ps web -o json
service ps web --format json
task ls -o json
stack config -c - -o json
stack deploy -d --resolve-image never -c - --dry-run shop -o json
stack deploy -d --resolve-image never -c - shop -o json
stack ls -o json
stack ls --format json
stack history shop -o json
stack get shop -o json
stack diff shop -o json
stack rm shop -o json
node ls -o json
node ls --format json
member ls -o json
member log-level -o json
cluster inspect -o json
cluster status -o json
cluster token -o json
cluster compact 2 -o json
version -o json
`

func topLevelFields(prefix string, document any) (lines []string) {
	switch document := document.(type) {
	case []any:
		for _, item := range document {
			lines = append(lines, topLevelFields(prefix+"[]", item)...)
		}
	case map[string]any:
		for key := range document {
			lines = append(lines, fmt.Sprintf("%s.%s", prefix, key))
		}
	}
	return lines
}

// createServiceWithTask creates the service web and a task of it.
func createServiceWithTask(t *testing.T, c *client.Client) {
	t.Helper()
	spec := api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "web"}}}
	created, err := c.Control().CreateService(t.Context(), &api.CreateServiceRequest{Spec: &api.ServiceSpec{
		Annotations: api.Annotations{Name: "web"}, Task: spec,
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	task := &holdfast.Object{}
	task.SetValue(&api.Task{ServiceID: created.Service.ID, Slot: 1, Spec: spec, DesiredState: api.TaskState_RUNNING})
	create := &holdfast.Operation{Op: &holdfast.Operation_Create{Create: task}}
	if _, err := c.Objects().Txn(t.Context(), &holdfast.TxnRequest{Operations: []*holdfast.Operation{create}}); err != nil {
		t.Fatal(err)
	}
}
