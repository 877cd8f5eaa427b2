package orchestrator_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/netip"
	"os"
	"testing"
	"testing/synctest"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/state/store"
)

// recorded returns the tasks that a manager of SwarmKit has sent to an engine, by service, and the networks of its node.
func recorded(t *testing.T) (tasks map[string]*api.Task, attached []*api.NetworkAttachment) {
	t.Helper()
	data, err := os.ReadFile("testdata/swarmkit-recorded.json")
	if err != nil {
		t.Fatal(err)
	}
	files, err := descriptors.New()
	if err != nil {
		t.Fatal(err)
	}
	convert := descriptors.NewJSON(files)
	tasks = map[string]*api.Task{}
	for d := json.NewDecoder(bytes.NewReader(data)); ; {
		var m struct {
			Session     struct{ Node json.RawMessage }
			Assignments struct {
				Changes []struct {
					Assignment struct{ Task json.RawMessage }
				}
			}
		}
		if err := d.Decode(&m); errors.Is(err, io.EOF) {
			return tasks, attached
		} else if err != nil {
			t.Fatal(err)
		}
		if m.Session.Node != nil {
			n := &api.Node{}
			if err := convert.Unmarshal(m.Session.Node, n); err != nil {
				t.Fatal(err)
			}
			attached = n.Attachments
		}
		for _, c := range m.Assignments.Changes {
			if c.Assignment.Task == nil {
				continue
			}
			task := &api.Task{}
			if err := convert.Unmarshal(c.Assignment.Task, task); err != nil {
				t.Fatal(err)
			}
			if task.Status.State == api.TaskState_ASSIGNED {
				tasks[task.ServiceAnnotations.Name] = task
			}
		}
	}
}

// similar replaces what differs between two clusters: IDs by names, and addresses by their subnets. It returns the networks by name.
func similar(attached []*api.NetworkAttachment, e *api.Endpoint) map[string]*api.NetworkAttachment {
	subnet := func(address string) string {
		if at, err := netip.ParsePrefix(address); err == nil {
			return at.Masked().String()
		}
		return address
	}
	named, names := map[string]*api.NetworkAttachment{}, map[string]string{}
	for _, a := range attached {
		a = a.Copy()
		name := a.Network.Spec.Annotations.Name
		names[a.Network.ID], named[name] = name, a
		a.Network.ID, a.Network.Meta, a.Network.Spec = name, api.Meta{}, api.NetworkSpec{Ingress: a.Network.Spec.Ingress}
		for i := range a.Addresses {
			a.Addresses[i] = subnet(a.Addresses[i])
		}
	}
	for _, ip := range e.GetVirtualIPs() {
		ip.NetworkID, ip.Addr = names[ip.NetworkID], subnet(ip.Addr)
	}
	return named
}

// Tasks get the same networks and endpoints as from SwarmKit, also those that this machine's kernel may not be able to run.
func TestRecorded(t *testing.T) {
	want, attached := recorded(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "a")
		w.update(rules.CreateDefaultNetworks)
		networks := map[string]string{"host": "host"}             // by the recorded ID
		for _, service := range []string{"web", "rr", "onhost"} { // in this order, so that the networks get the recorded subnets and VXLANs
			for _, a := range want[service].Networks {
				if name := a.Network.Spec.Annotations.Name; name == "ingress" || name == "host" {
					networks[a.Network.ID] = name
					continue
				}
				w.update(func(tx *store.Tx) error {
					n, err := rules.CreateNetwork(tx, &a.Network.Spec)
					if err == nil {
						networks[a.Network.ID] = n.ID
					}
					return err
				})
			}
			spec := api.ServiceSpec{
				Annotations: api.Annotations{Name: service}, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
				Task:     api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "app:1"}}},
				Endpoint: want[service].Endpoint.Spec,
			}
			for _, n := range want[service].Spec.Networks {
				n = n.Copy()
				n.Target = networks[n.Target]
				spec.Task.Networks = append(spec.Task.Networks, n)
			}
			w.update(func(tx *store.Tx) error {
				s, err := rules.CreateService(tx, &spec)
				if err == nil {
					networks[service] = s.ID
				}
				return err
			})
			w.settle()
			tasks := w.tasks(networks[service])
			if len(tasks) != 1 || tasks[0].Status.State != api.TaskState_RUNNING {
				t.Fatalf("%s has the tasks %v", service, tasks)
			}
			got, want := tasks[0].Copy(), want[service].Copy()
			sameNetworks(t, service, similar(got.Networks, got.Endpoint), similar(want.Networks, want.Endpoint))
			if !got.Endpoint.Equal(want.Endpoint) {
				t.Errorf("%s has the endpoint\n%v\nwant\n%v", service, got.Endpoint, want.Endpoint)
			}
		}
		sameNetworks(t, "the node", similar(store.Nodes.Get(w.store.Root(), "a").Attachments, nil), similar(attached, nil))
	})
}

func sameNetworks(t *testing.T, of string, got, want map[string]*api.NetworkAttachment) {
	t.Helper()
	for name, a := range want {
		if !got[name].Equal(a) {
			t.Errorf("%s has in network %s\n%v\nwant\n%v", of, name, got[name], a)
		}
	}
	if len(got) != len(want) {
		t.Errorf("%s has the networks %v, want %v", of, got, want)
	}
}
