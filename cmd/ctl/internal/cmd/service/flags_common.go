package service

import (
	"fmt"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/command/values"
	"holdfast/cmd/ctl/internal/deploy/change"
	"holdfast/errkind"
	"holdfast/internal/cli/duration"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/servicespec"
)

// setSticky stores false as a label, since the field cannot tell it from the default. Docker's updates keep both.
func setSticky(s *api.ServiceSpec, sticky bool) {
	s.Sticky = sticky
	text, isLabelled := s.Annotations.Labels[servicelabel.Sticky]
	switch {
	case !sticky && !isLabelled:
		s.Annotations.Labels = values.EditLabels(s.Annotations.Labels, nil, map[string]string{servicelabel.Sticky: "false"})
	case sticky && text == "false":
		delete(s.Annotations.Labels, servicelabel.Sticky)
	}
}

// common adds the flags that create and update share.
func (e *edits) common() {
	e.container()
	e.process()
	e.capabilities()
	e.logging()
	e.resources()
	e.memory()
	e.health()
	e.restart()
	e.rollout("update", func(s *api.ServiceSpec) **api.UpdateConfig { return &s.Update })
	e.rollout("rollback", func(s *api.ServiceSpec) **api.UpdateConfig { return &s.Rollback })
	e.bool("rebalance", "", "automatically move tasks, one at a time, to nodes that have joined or recovered",
		func(s *api.ServiceSpec, v bool) { s.Rebalance = v })
	e.bool("sticky", "", "keep each task on its node even without a local volume; with --sticky=false, tasks fail over without their volumes",
		setSticky)
	e.uint("replicas-max-per-node", "maximum number of tasks per node; 0 for no limit", func(s *api.ServiceSpec, n uint64) error {
		ensure(&s.Task.Placement).MaxReplicas = n
		return nil
	})
	e.uint("replicas", "number of tasks", change.Replicas)
	e.duration("start-deadline", "time a node has to start a task before the task is rescheduled on another node (default: no limit)",
		func(s *api.ServiceSpec, d *types.Duration) { s.StartDeadline = d })
	e.text("replace-after", "", "`TIME` that a node may be down before its tasks are replaced; "+
		"\"never\" waits for the node, so that a task and its successor never run at once",
		func(s *api.ServiceSpec, v string) (err error) {
			s.NodeLoss, err = servicespec.ParseNodeLoss(duration.InGoUnits(v))
			return err
		})
	e.uint("max-concurrent", "number of tasks that a replicated job runs at the same time", setMaxConcurrent)
	e.schedule()
	e.choice("endpoint-mode", "endpoint mode", []string{"vip", "dnsrr"}, func(s *api.ServiceSpec, n int) {
		ensure(&s.Endpoint).Mode = api.EndpointSpec_ResolutionMode(n)
	})
}

func (e *edits) container() {
	texts := []struct {
		name, short, usage string
		field              func(*api.ContainerSpec) *string
	}{
		{"hostname", "", "container hostname", func(c *api.ContainerSpec) *string { return &c.Hostname }},
		{"user", "u", "run as `USER[:GROUP]`", func(c *api.ContainerSpec) *string { return &c.User }},
		{"workdir", "w", "working directory inside the container", func(c *api.ContainerSpec) *string { return &c.Dir }},
		{"stop-signal", "", "signal to stop the container", func(c *api.ContainerSpec) *string { return &c.StopSignal }},
	}
	for _, t := range texts {
		e.text(t.name, t.short, t.usage, func(s *api.ServiceSpec, v string) error {
			*t.field(container(s)) = v
			return nil
		})
	}
	e.duration("stop-grace-period", "time to wait before killing a container that does not stop",
		func(s *api.ServiceSpec, d *types.Duration) { container(s).StopGracePeriod = d })
}

func (e *edits) resources() {
	limits := func(s *api.ServiceSpec) *api.Resources { return ensure(&ensure(&s.Task.Resources).Limits) }
	reserved := func(s *api.ServiceSpec) *api.Resources { return ensure(&ensure(&s.Task.Resources).Reservations) }
	for _, r := range []struct {
		prefix, usage string
		of            func(*api.ServiceSpec) *api.Resources
	}{
		{"limit", "limit the %s of each task", limits},
		{"reserve", "reserve %s for each task", reserved},
	} {
		e.text(r.prefix+"-cpu", "", fmt.Sprintf(r.usage, "CPUs")+", such as 0.5", func(s *api.ServiceSpec, v string) (err error) {
			r.of(s).NanoCPUs, err = values.ParseCPUs(v)
			return err
		})
		e.text(r.prefix+"-memory", "", fmt.Sprintf(r.usage, "memory")+", such as 512m", func(s *api.ServiceSpec, v string) (err error) {
			r.of(s).MemoryBytes, err = values.ParseBytes(v)
			return err
		})
	}
	pids := e.fs.Int64("limit-pids", 0, "limit the number of processes of each task; 0 for no limit")
	e.add("limit-pids", func(s *api.ServiceSpec) error {
		if *pids < 0 {
			return fmt.Errorf("%d is negative", *pids)
		}
		container(s).PidsLimit = *pids
		return nil
	})
}

func (e *edits) health() {
	config := func(s *api.ServiceSpec) *api.HealthConfig {
		h := ensure(&container(s).Healthcheck)
		if len(h.Test) > 0 && h.Test[0] == "NONE" {
			h.Test = nil
		}
		return h
	}
	e.text("health-cmd", "", "command that checks the health of the container", func(s *api.ServiceSpec, v string) error {
		config(s).Test = nil // that of the image
		if v != "" {
			config(s).Test = []string{"CMD-SHELL", v}
		}
		return nil
	})
	for _, d := range []struct {
		name, usage string
		field       func(*api.HealthConfig) **types.Duration
	}{
		{"health-interval", "time between health checks", func(h *api.HealthConfig) **types.Duration { return &h.Interval }},
		{
			"health-timeout", "maximum time for one health check",
			func(h *api.HealthConfig) **types.Duration { return &h.Timeout },
		},
		{
			"health-start-period", "time after the start in which failed health checks do not count",
			func(h *api.HealthConfig) **types.Duration { return &h.StartPeriod },
		},
		{
			"health-start-interval", "time between health checks during the start period",
			func(h *api.HealthConfig) **types.Duration { return &h.StartInterval },
		},
	} {
		e.duration(d.name, d.usage, func(s *api.ServiceSpec, v *types.Duration) { *d.field(config(s)) = v })
	}
	retries := e.fs.Int32("health-retries", 0, "consider the container unhealthy after `N` failed health checks in a row")
	e.add("health-retries", func(s *api.ServiceSpec) error {
		config(s).Retries = *retries
		return nil
	})
	none := e.fs.Bool("no-healthcheck", false, "disable the health check, including one defined in the image")
	e.add("no-healthcheck", func(s *api.ServiceSpec) error {
		for _, name := range []string{"cmd", "interval", "timeout", "start-period", "start-interval", "retries"} {
			if *none && e.fs.Changed("health-"+name) {
				return fmt.Errorf("cannot be used with --health-%s", name)
			}
		}
		if *none {
			container(s).Healthcheck = &api.HealthConfig{Test: []string{"NONE"}}
		}
		return nil
	})
}

// restart adds the flags of the restart policy. If only some of them are given, the others get the defaults of the
// cluster, since zero would have a meaning of its own.
func (e *edits) restart() {
	const defaultDelay = 5
	policy := func(s *api.ServiceSpec) *api.RestartPolicy {
		if s.Task.Restart == nil {
			s.Task.Restart = &api.RestartPolicy{
				Condition: api.RestartPolicy_ANY, Delay: &types.Duration{Seconds: defaultDelay},
			}
		}
		return s.Task.Restart
	}
	e.choice("restart-condition", "when to restart a task", []string{"none", "on-failure", "any"},
		func(s *api.ServiceSpec, n int) { policy(s).Condition = api.RestartPolicy_RestartCondition(n) })
	e.duration("restart-delay", "time to wait before restarting a task",
		func(s *api.ServiceSpec, d *types.Duration) { policy(s).Delay = d })
	e.duration("restart-max-delay", "double the restart delay up to this limit while tasks keep failing (default: a constant delay)",
		func(s *api.ServiceSpec, d *types.Duration) { s.RestartMaxDelay = d })
	e.duration("restart-window", "time over which restarts are counted for --restart-max-attempts",
		func(s *api.ServiceSpec, d *types.Duration) { policy(s).Window = d })
	e.uint("restart-max-attempts", "number of restarts before giving up; 0 for no limit",
		func(s *api.ServiceSpec, n uint64) error {
			policy(s).MaxAttempts = n
			return nil
		})
}

func (e *edits) rollout(prefix string, field func(*api.ServiceSpec) **api.UpdateConfig) {
	const defaultMonitor = 5
	config := func(s *api.ServiceSpec) *api.UpdateConfig {
		p := field(s)
		if *p == nil {
			*p = &api.UpdateConfig{Parallelism: 1, Monitor: &types.Duration{Seconds: defaultMonitor}}
		}
		return *p
	}
	e.uint(prefix+"-parallelism", prefix+": number of tasks to replace at the same time; 0 for all",
		func(s *api.ServiceSpec, n uint64) error {
			config(s).Parallelism = n
			return nil
		})
	e.duration(prefix+"-delay", prefix+": time to wait between tasks",
		func(s *api.ServiceSpec, d *types.Duration) { config(s).Delay = d })
	e.duration(prefix+"-monitor", prefix+": time to monitor each new task for failure",
		func(s *api.ServiceSpec, d *types.Duration) { config(s).Monitor = d })
	e.duration(prefix+"-progress-deadline", prefix+": fail if there is no progress for this long (default: no limit)",
		func(s *api.ServiceSpec, d *types.Duration) { config(s).ProgressDeadline = d })
	actions := []string{"pause", "continue", "rollback"}
	if prefix == "rollback" {
		actions = actions[:2]
	} else {
		e.uint("update-canary", "update: number of canary tasks to replace before waiting for ctl service promote; 0 for none",
			func(s *api.ServiceSpec, n uint64) error {
				config(s).Canary = n
				return nil
			})
		e.duration("update-promote-after", "update: promote automatically after this time, unless a canary has failed; 0 for never",
			func(s *api.ServiceSpec, d *types.Duration) { config(s).PromoteAfter = d })
	}
	e.choice(prefix+"-failure-action", prefix+": action if too many tasks fail", actions,
		func(s *api.ServiceSpec, n int) { config(s).FailureAction = api.UpdateConfig_FailureAction(n) })
	e.choice(prefix+"-order", prefix+": order in which to replace a task", []string{"stop-first", "start-first"},
		func(s *api.ServiceSpec, n int) { config(s).Order = api.UpdateConfig_UpdateOrder(n) })
	ratio := e.fs.Float32(prefix+"-max-failure-ratio", 0, prefix+": `FRACTION` of tasks that may fail, from 0 to 1")
	e.add(prefix+"-max-failure-ratio", func(s *api.ServiceSpec) error {
		if *ratio < 0 || *ratio > 1 {
			return fmt.Errorf("%v is not between 0 and 1", *ratio)
		}
		config(s).MaxFailureRatio = *ratio
		return nil
	})
}

func setMaxConcurrent(s *api.ServiceSpec, n uint64) error {
	job := s.GetReplicatedJob()
	if job == nil {
		return errkind.Field("max-concurrent", "can only be used with replicated jobs")
	}
	job.MaxConcurrent = n
	return nil
}
