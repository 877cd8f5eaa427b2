package faults

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/client"
	"holdfast/errkind"
	"holdfast/test/testcluster"
)

func TestMain(m *testing.M) { os.Exit(testcluster.RunWith(m, "releases")) }

// service returns a valid service spec.
func service(name string) *api.ServiceSpec {
	return &api.ServiceSpec{
		Annotations: api.Annotations{Name: name},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{
			Container: &api.ContainerSpec{Image: "nginx"},
		}},
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 2}},
	}
}

// created identifies a service that a client was told is created.
type created struct {
	id       string
	revision uint64
}

// create creates a service through a client. requestID may be empty.
func create(ctx context.Context, c *client.Client, name, requestID string) (created, error) {
	if requestID != "" {
		ctx = client.WithRequestID(ctx, requestID)
	}
	r, err := c.Control().CreateService(ctx, &api.CreateServiceRequest{Spec: service(name)})
	if err != nil {
		return created{}, err
	}
	return createdFrom(r.Service), nil
}

func createdFrom(s *api.Service) created {
	return created{id: s.ID, revision: s.Meta.CreatedVersion.Index}
}

// checkServices checks that every acknowledged service is in the cluster exactly once, with the ID and
// revision of its acknowledgement. It returns the number of other services.
func checkServices(t *testing.T, content *testcluster.Content, acknowledged map[string]created) int {
	t.Helper()
	found := map[string]created{}
	others := 0
	for _, s := range content.Services {
		name := s.Spec.Annotations.Name
		if _, twice := found[name]; twice {
			t.Errorf("service %s exists twice", name)
		}
		found[name] = createdFrom(s)
		if _, known := acknowledged[name]; !known {
			others++
		}
	}
	wrong := 0
	for name, want := range acknowledged {
		if got := found[name]; got != want {
			if wrong++; wrong <= 5 {
				t.Errorf("service %s was acknowledged as %+v, but is %+v", name, want, got)
			}
		}
	}
	if wrong > 5 {
		t.Errorf("%d services in total differ from their acknowledgement", wrong)
	}
	return others
}

// retriable reports whether a failed call may be retried with the same request ID.
func retriable(err error) bool {
	return errkind.Is(err, errkind.NoLeader) || errkind.Is(err, errkind.UnknownOutcome)
}

// refused checks that err is of a kind, and that its text, field or limit contains each wanted part.
func refused(t *testing.T, err error, kind errkind.Kind, want ...string) {
	t.Helper()
	e, ok := errors.AsType[*errkind.Error](err)
	if !ok || e.Kind != kind {
		t.Errorf("got %v (%T), want an error of kind %d", err, err, kind)
		return
	}
	text := fmt.Sprintf("%v field=%q max=%q", e, e.Field, e.Max)
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("got %s, which does not contain %q", text, w)
		}
	}
}
