package objectapi_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/manager/rules"
	"holdfast/manager/state/store"
)

// scaledService is a service that a test changes in steps.
type scaledService struct {
	*fixture
	id string
}

// newScaledService creates a service with the image a and one replica, and runs the steps.
func newScaledService(t *testing.T, steps string) scaledService {
	web := service("web")
	web.Spec.Task.GetContainer().Image = "a"
	web.Spec.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}}
	if strings.HasPrefix(steps, "job") {
		web.Spec.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: 1, TotalCompletions: 1}}
	} else if strings.HasPrefix(steps, "global") {
		web.Spec.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	}
	f := newFixture(t)
	s := scaledService{f, f.txn(create(web)).Objects[0].GetService().ID}
	for step := range strings.FieldsSeq(steps) {
		s.do(step)
	}
	return s
}

// do runs a step. A number scales the service, and a letter changes its image.
func (s scaledService) do(step string) {
	if step == "rollback" {
		s.txn(rollback(s.id, 0))
		return
	}
	_, err := s.store.Update(s.t.Context(), func(tx *store.Tx) (err error) {
		now := store.Services.Get(tx, s.id).Copy()
		replicas, notNumber := strconv.ParseUint(step, 10, 64)
		switch {
		case step == "job", step == "global":
			return nil
		case step == "docker": // an update that changes nothing
			_, err = rules.UpdateAsDocker(tx, s.id, &now.Meta.Version, &now.Spec)
			return err
		case step == "paused", step == "completed":
			now.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED, PausedByUser: true}
			if step == "completed" {
				now.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_COMPLETED}
			}
			_, err = store.Services.Update(tx, now)
			return err
		case notNumber != nil:
			now.Spec.Task.GetContainer().Image = step
		case now.Spec.GetReplicatedJob() != nil:
			now.Spec.GetReplicatedJob().TotalCompletions = replicas
		default:
			now.Spec.GetReplicated().Replicas = replicas
		}
		_, err = rules.UpdateService(tx, s.id, &now.Meta.Version, &now.Spec)
		return err
	})
	if err != nil {
		s.t.Fatalf("%s: %v", step, err)
	}
}

// rollBack sends a rollback. It returns the resulting image and replicas, such as "a1", and the warnings about scaling.
func (s scaledService) rollBack(ctx context.Context, number uint64) (result, warnings string) {
	r := &holdfast.TxnRequest{Operations: []*holdfast.Operation{rollback(s.id, number)}}
	reply, err := s.Txn(ctx, r)
	if err != nil {
		return "refused", ""
	}
	spec := reply.Objects[0].GetService().Spec
	replicas := spec.GetReplicated().GetReplicas() + spec.GetReplicatedJob().GetTotalCompletions()
	ofScaling := slices.DeleteFunc(reply.Warnings, func(w string) bool { return strings.Contains(w, "was rolled back before") })
	return fmt.Sprint(spec.Task.GetContainer().Image, replicas), strings.Join(ofScaling, "\n")
}

func TestRollbackAfterScaling(t *testing.T) {
	advice := regexp.MustCompile(`: ctl service rollback web --to (\d+)$`)
	for _, c := range []struct {
		steps, want string
		afterAdvice string // empty if there is no warning
	}{
		{"", "refused", ""},
		{"3", "a1", ""},
		{"3 5", "a3", ""},
		{"3 rollback", "a3", ""},
		{"0", "a1", ""},
		{"0 3", "a0", ""},
		{"b", "a1", ""},
		{"3 b", "a3", ""},
		{"b 3", "a3", "b1"},
		{"b 3 5", "a5", "b3"},
		{"b 3 1", "a1", "b3"},
		{"b 0", "a0", "b1"},
		{"b 0 3", "a3", "b0"},
		{"b 3 docker", "a3", "b1"},
		{"b 3 rollback", "b3", ""},
		{"b rollback 3", "b3", "a1"},
		{"b paused 3", "a3", ""},
		{"b paused 3 completed", "a3", "b1"},
		{"job b 3", "b1", ""},
		{"global b", "a0", ""},
	} {
		t.Run(c.steps, func(t *testing.T) {
			s := newScaledService(t, c.steps)
			got, warnings := s.rollBack(t.Context(), 0)
			if got != c.want || (warnings == "") != (c.afterAdvice == "") {
				t.Fatalf("got %s with the warnings %q, want %s", got, warnings, c.want)
			}
			if warnings == "" {
				return
			}
			found := advice.FindStringSubmatch(warnings)
			if found == nil {
				t.Fatalf("the warning has no command: %s", warnings)
			}
			number, _ := strconv.ParseUint(found[1], 10, 64) // it consists of digits
			if got, warnings := s.rollBack(t.Context(), number); got != c.afterAdvice || warnings != "" {
				t.Errorf("the command gives %s with the warnings %q, want %s", got, warnings, c.afterAdvice)
			}
		})
	}
}

// A client that repeats its request after a failover has not seen the first reply.
func TestRepeatedRollbackWarnsOfScaling(t *testing.T) {
	for steps, warns := range map[string]bool{"b 3": true, "3": false} {
		s := newScaledService(t, steps)
		request := withRequest(t, 1)
		first, firstWarnings := s.rollBack(request, 0)
		s.do("c")
		s.do("7")
		again, warnings := s.rollBack(request, 0)
		if again != first || warnings != firstWarnings || (warnings != "") != warns {
			t.Errorf("%s: got %s and %q, and then %s and %q", steps, first, firstWarnings, again, warnings)
		}
	}
}
