package engines

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"holdfast/api"
	"holdfast/internal/model/convert"
	"holdfast/test/testcluster"
)

// trial is the service of a group of settings.
type trial struct {
	*bed
	t         *testing.T
	name, dir string
	grpc      bool

	changed  bool               // this is the second round
	spec     *api.ServiceSpec   // of this round
	c        *api.ContainerSpec // in spec
	id       string
	warnings []string // of this round
	faults   []string // of the row that is being checked

	client  *box                // of another service, if a row needs one
	earlier []string            // the containers that ran before this round
	differs map[string]bool     // whether a row's part of the spec counts as a difference
	specs   map[string][][]byte // all that were stored or refused, encoded, by the name of their message
}

func newTrial(t *testing.T, b *bed, g settingGroup) *trial {
	return &trial{bed: b, t: t, name: g.name, dir: t.TempDir(), grpc: g.grpc, differs: map[string]bool{}, specs: map[string][][]byte{}}
}

// end removes the service, so that it takes no time from the others.
func (x *trial) end() {
	if x.id != "" {
		x.ctl("service", "rm", x.id)
	}
}

// pick returns the value for the present round.
func pick[T any](x *trial, first, second T) T {
	if x.changed {
		return second
	}
	return first
}

func lasting(d time.Duration) *types.Duration { return types.DurationProto(d) }

// begin starts a round with a service of two replicas, whose updates are quick.
func (x *trial) begin(changed bool) {
	x.changed, x.warnings, x.c = changed, nil, &api.ContainerSpec{Image: "app:1", Args: []string{"idle"}}
	quick := &api.UpdateConfig{Monitor: lasting(100 * time.Millisecond), FailureAction: api.UpdateConfig_CONTINUE}
	x.spec = &api.ServiceSpec{
		Annotations: api.Annotations{Name: x.name}, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: x.c}}, Update: quick, Rollback: quick.Copy(),
	}
	if x.id != "" {
		x.spec.Task.ForceUpdate, x.earlier = x.service().Spec.Task.ForceUpdate, containerIDs(x.running())
	}
}

// send creates or updates the service, and collects the warnings.
func (x *trial) send() error {
	send := x.sendAsDocker
	if x.grpc {
		send = func() error { return x.write(x.spec) }
	}
	if err := send(); err != nil {
		x.record("ServiceSpec", x.spec)
		return err
	}
	stored := &x.service().Spec
	if c := stored.Task.GetContainer(); c != nil { // the managers return no credentials
		c.PullOptions = x.c.PullOptions
	}
	x.record("ServiceSpec", stored)
	if replicated := x.spec.GetReplicated(); x.grpc && replicated != nil {
		x.ctl("service", "scale", "--detach", fmt.Sprint(x.name, "=", replicated.Replicas))
	}
	return nil
}

// write sends a spec by gRPC.
func (x *trial) write(spec *api.ServiceSpec) error {
	control := x.managers.client.Control()
	if x.id == "" {
		r, err := control.CreateService(x.t.Context(), &api.CreateServiceRequest{Spec: spec})
		x.id = r.GetService().GetID()
		return err
	}
	_, err := control.UpdateService(x.t.Context(), &api.UpdateServiceRequest{ServiceID: x.id, ServiceVersion: x.current(), Spec: spec})
	return err
}

// current returns the version of the service.
func (x *trial) current() *api.Version { return &x.service().Meta.Version }

func (x *trial) sendAsDocker() error {
	path := "/services/create"
	if x.id != "" {
		path = fmt.Sprintf("/services/%s/update?version=%d", x.id, x.current().Index)
	}
	body, err := json.Marshal(convert.Service(&api.Service{Spec: *x.spec}, convert.Newest).Spec)
	x.must(err)
	url := fmt.Sprint("http://docker/v", convert.Newest, path)
	request, err := http.NewRequestWithContext(x.t.Context(), http.MethodPost, url, bytes.NewReader(body))
	x.must(err)
	request.Header.Set("Content-Type", "application/json")
	request.Close = true
	r, err := specSiteAt(x.site, "").client.Do(request)
	x.must(err)
	defer r.Body.Close()
	reply := struct {
		ID, Message string
		Warnings    []string
	}{ID: x.id}
	x.must(json.NewDecoder(r.Body).Decode(&reply))
	if r.StatusCode >= http.StatusBadRequest {
		return errors.New(reply.Message)
	}
	x.id, x.warnings = reply.ID, append(x.warnings, reply.Warnings...)
	return nil
}

// update changes the stored spec without changing that of the round.
func (x *trial) update(edit func(*api.ServiceSpec)) {
	x.t.Helper()
	spec := &x.service().Spec
	edit(spec)
	x.must(x.write(spec))
}

func force(s *api.ServiceSpec) { s.Task.ForceUpdate++ }

func (x *trial) record(message string, spec interface{ Marshal() ([]byte, error) }) {
	encoded, err := spec.Marshal()
	x.must(err)
	x.specs[message] = append(x.specs[message], encoded)
}

func (x *trial) hasSet(f specField) bool {
	return slices.ContainsFunc(x.specs[string(f.of.Name())], func(encoded []byte) bool {
		m := dynamicpb.NewMessage(f.of)
		x.must(proto.Unmarshal(encoded, m))
		return f.path.IsSet(m)
	})
}

func (x *trial) tryCtl(args ...string) testcluster.Result {
	return x.managers.machines[0].Ctl(append([]string{"--socket", x.managers.sockets[0]}, args...)...)
}

// ctl runs a command that must succeed, and collects its warnings.
func (x *trial) ctl(args ...string) string {
	x.t.Helper()
	r := x.tryCtl(args...)
	if r.Code != 0 {
		x.t.Fatalf("ctl %s: %+v", strings.Join(args, " "), r)
	}
	for line := range strings.Lines(r.Err) {
		if strings.HasPrefix(line, "warning: ") {
			x.warnings = append(x.warnings, line)
		}
	}
	return strings.TrimSpace(r.Out)
}

func (x *trial) describe() string {
	return x.tryCtl("service", "ps", "--no-trunc", x.id).Out + x.tryCtl("service", "why", x.id).Out
}

// run runs a program on the host, and returns its output.
func (x *trial) run(name string, args ...string) string {
	x.t.Helper()
	out, err := exec.CommandContext(testcluster.Context(x.t, within), name, args...).CombinedOutput()
	if err != nil {
		x.t.Fatalf("%s %q: %v: %s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (x *trial) docker(e *engine, args ...string) string {
	x.t.Helper()
	out, err := e.docker(args...)
	x.must(err)
	return out
}

// must ends the group. It is for errors that say nothing about a setting.
func (x *trial) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// want notes a fault of the row unless two values are printed alike.
func (x *trial) want(what string, got, want any) {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		x.faults = append(x.faults, fmt.Sprintf("%s: got %v, want %v", what, got, want))
	}
}

// has notes a fault of the row unless a text has a part.
func (x *trial) has(text, part string) {
	if !strings.Contains(text, part) {
		x.faults = append(x.faults, fmt.Sprintf("%q lacks %q", text, part))
	}
}

// atLeast notes a fault of the row if something has taken less than a time. A busy machine can make anything take longer.
func (x *trial) atLeast(what string, got, least time.Duration) {
	if got < least {
		x.faults = append(x.faults, fmt.Sprintf("%s: got %v, want at least %v", what, got, least))
	}
}

func (x *trial) takeFaults() (faults []string) {
	faults, x.faults = x.faults, nil
	return faults
}

// eventually repeats a check until it notes no fault. If it never does, the group ends.
func (x *trial) eventually(check func()) {
	x.t.Helper()
	before := x.takeFaults()
	err := testcluster.Poll(testcluster.Context(x.t, 2*within), "the service", func(context.Context) error {
		if check(); len(x.faults) > 0 {
			time.Sleep(200 * time.Millisecond)
			return errors.New(strings.Join(x.takeFaults(), "; "))
		}
		return nil
	})
	if x.faults = before; err != nil {
		x.t.Fatalf("round %d: %v\n%s", pick(x, 1, 2), err, x.describe())
	}
}
