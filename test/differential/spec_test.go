package differential

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/test/differential/world"
)

// defaultSpec returns a spec with the defaults of docker service create.
func defaultSpec(name string) *api.ServiceSpec {
	update := &api.UpdateConfig{Parallelism: 1, Monitor: &types.Duration{Seconds: 5}}
	return &api.ServiceSpec{
		Annotations: api.Annotations{Name: name, Labels: map[string]string{"note": "none"}},
		Task: api.TaskSpec{
			Runtime:   &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "v1", StopGracePeriod: &types.Duration{Seconds: 10}}},
			Restart:   &api.RestartPolicy{Condition: api.RestartPolicy_ANY, Delay: &types.Duration{Seconds: 5}},
			Placement: &api.Placement{},
		},
		Mode:   &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
		Update: update, Rollback: update.Copy(),
	}
}

func serviceOption(s *api.ServiceSpec, key, value string) (err error) {
	switch group, rest, _ := strings.Cut(key, "-"); group {
	case "update":
		return updateOption(s.Update, rest, value)
	case "rollback":
		return updateOption(s.Rollback, rest, value)
	case "restart":
		if rest == "max-delay" { // SwarmKit ignores this and the other options of Holdfast's own
			s.RestartMaxDelay, err = duration(value)
			return err
		}
		return restartOption(s.Task.Restart, rest, value)
	}
	switch job := s.GetReplicatedJob(); {
	case key == "mode":
		err = setMode(s, value)
	case key == "replicas" && job != nil:
		job.TotalCompletions, err = strconv.ParseUint(value, 10, 64)
		job.MaxConcurrent = job.TotalCompletions
	case key == "max-concurrent" && job != nil:
		job.MaxConcurrent, err = strconv.ParseUint(value, 10, 64)
	case key == "replicas" && s.GetReplicated() != nil:
		s.GetReplicated().Replicas, err = strconv.ParseUint(value, 10, 64)
	case key == "label":
		s.Annotations.Labels["note"] = value
	case key == "stack":
		s.Annotations.Labels[kinds.StackLabel] = value
	case key == "start-deadline":
		s.StartDeadline, err = duration(value)
	case key == "replace-after" && value == "never":
		s.NodeLoss = &api.NodeLoss{Wait: true}
	case key == "host-port":
		port := &api.PortConfig{TargetPort: 80, PublishMode: api.PortConfig_HOST}
		s.Endpoint = &api.EndpointSpec{Ports: []*api.PortConfig{port}}
		_, err = fmt.Sscanln(value, &port.PublishedPort)
	default:
		err = taskOption(&s.Task, key, value)
	}
	return err
}

func setMode(s *api.ServiceSpec, mode string) error {
	switch mode {
	case "global":
		s.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	case "global-job":
		s.Mode = &api.ServiceSpec_GlobalJob{GlobalJob: &api.GlobalJob{}}
	case "replicated-job":
		s.Mode = &api.ServiceSpec_ReplicatedJob{ReplicatedJob: &api.ReplicatedJob{MaxConcurrent: 1, TotalCompletions: 1}}
	default:
		return errOption
	}
	if strings.HasPrefix(mode, "global") {
		s.Annotations.Labels[world.GlobalLabel] = "yes"
	}
	if strings.HasSuffix(mode, "job") {
		s.Update, s.Rollback = nil, nil
	}
	return nil
}

func taskOption(t *api.TaskSpec, key, value string) (err error) {
	switch c := t.GetContainer(); key {
	case "image":
		c.Image = value
	case "force":
		t.ForceUpdate++
	case "stop-grace-period":
		c.StopGracePeriod, err = duration(value)
	case "volume":
		c.Mounts = []*api.Mount{{Type: api.Mount_VOLUME, Source: value, Target: "/data"}}
	case "health-check":
		c.Healthcheck = &api.HealthConfig{
			Test: []string{"CMD", "check"}, Retries: world.CheckRetries,
			Interval: &types.Duration{Seconds: world.CheckInterval}, StartPeriod: &types.Duration{Seconds: world.CheckStartPeriod},
		}
	case "constraint":
		t.Placement.Constraints = strings.Fields(value) // none if it is empty
	case "spread":
		spread := &api.PlacementPreference_Spread{Spread: &api.SpreadOver{SpreadDescriptor: value}}
		t.Placement.Preferences = []*api.PlacementPreference{{Preference: spread}}
	case "replicas-max-per-node":
		t.Placement.MaxReplicas, err = strconv.ParseUint(value, 10, 64)
	case "reserve-cpu":
		var cpus int64
		cpus, err = strconv.ParseInt(value, 10, 64)
		t.Resources = &api.ResourceRequirements{Reservations: &api.Resources{NanoCPUs: cpus * 1e9}}
	default:
		err = errOption
	}
	return err
}

func restartOption(r *api.RestartPolicy, key, value string) (err error) {
	switch key {
	case "condition":
		err = setEnum(&r.Condition, api.RestartPolicy_RestartCondition_value, value)
	case "delay":
		r.Delay, err = duration(value)
	case "window":
		r.Window, err = duration(value)
	case "max-attempts":
		r.MaxAttempts, err = strconv.ParseUint(value, 10, 64)
	default:
		err = errOption
	}
	return err
}

func updateOption(u *api.UpdateConfig, key, value string) (err error) {
	if u == nil {
		return errOption // a job
	}
	switch key {
	case "parallelism":
		u.Parallelism, err = strconv.ParseUint(value, 10, 64)
	case "delay":
		u.Delay, err = duration(value)
	case "monitor":
		u.Monitor, err = duration(value)
	case "progress-deadline":
		u.ProgressDeadline, err = duration(value)
	case "order":
		err = setEnum(&u.Order, api.UpdateConfig_UpdateOrder_value, value)
	case "failure-action":
		err = setEnum(&u.FailureAction, api.UpdateConfig_FailureAction_value, value)
	case "max-failure-ratio":
		_, err = fmt.Sscanln(value, &u.MaxFailureRatio)
	default:
		err = errOption
	}
	return err
}

func setEnum[T ~int32](field *T, values map[string]int32, word string) error {
	n, ok := values[strings.ToUpper(strings.ReplaceAll(word, "-", "_"))]
	if !ok {
		return errOption
	}
	*field = T(n)
	return nil
}

func duration(text string) (*types.Duration, error) {
	n, err := seconds(text)
	return &types.Duration{Seconds: int64(n)}, err
}
