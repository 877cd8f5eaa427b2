package compose

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// deploy converts services.KEY.deploy, and services.KEY.restart, an older form of deploy.restart_policy.
func (c *converter) deploy(path, key string, s types.ServiceConfig, d types.DeployConfig, spec *api.ServiceSpec) error {
	var f firstError
	path += ".deploy"
	setMode(&f, path, d, spec)
	spec.Update = rollout(&f, path+".update_config", d.UpdateConfig)
	if r := spec.Update.GetMaxFailureRatio(); !(r >= 0 && r <= 1) { // Swarm does not check that of a rollback
		f.fail("%s.update_config.max_failure_ratio: %v is not between 0 and 1", path, r)
	}
	spec.Rollback = rollout(&f, path+".rollback_config", d.RollbackConfig)
	c.schedule(&f, path, d, spec)
	spec.Task.Restart = c.restart(&f, key, s.Restart, d.RestartPolicy)
	spec.Task.Placement = placement(&f, path, d.Placement)
	c.serviceLabels(&f, path, spec)
	spec.Task.Resources = c.resources(&f, key, s, d.Resources)
	spec.DependsOn = c.dependencies(&f, "services."+key, s.DependsOn)
	return f.err
}

// setMode sets the mode of a service. The default is one replica.
func setMode(f *firstError, path string, d types.DeployConfig, spec *api.ServiceSpec) {
	replicas := uint64(1)
	if d.Replicas != nil {
		if *d.Replicas < 0 {
			f.fail("%s.replicas: %d is negative", path, *d.Replicas)
		}
		// On some processors, a number that is too large becomes the largest integer instead of a negative one.
		replicas = f.within(path+".replicas", uint64(max(*d.Replicas, 0)), math.MaxInt64-1)
	}
	if !kinds.SetServiceMode(spec, cmp.Or(d.Mode, "replicated"), replicas) {
		f.fail("%s.mode: %q is not one of global, global-job, replicated, replicated-job", path, d.Mode)
	}
	if d.Replicas != nil && strings.HasPrefix(d.Mode, "global") {
		f.fail("%s.replicas: a service with mode %s has no replicas", path, d.Mode)
	}
}

func failureActions() map[string]api.UpdateConfig_FailureAction {
	return map[string]api.UpdateConfig_FailureAction{
		"":         api.UpdateConfig_PAUSE,
		"pause":    api.UpdateConfig_PAUSE,
		"continue": api.UpdateConfig_CONTINUE,
		"rollback": api.UpdateConfig_ROLLBACK,
	}
}

func updateOrders() map[string]api.UpdateConfig_UpdateOrder {
	return map[string]api.UpdateConfig_UpdateOrder{
		"":            api.UpdateConfig_STOP_FIRST,
		"stop-first":  api.UpdateConfig_STOP_FIRST,
		"start-first": api.UpdateConfig_START_FIRST,
	}
}

func restartConditions() map[string]api.RestartPolicy_RestartCondition {
	return map[string]api.RestartPolicy_RestartCondition{
		"":           api.RestartPolicy_ANY,
		"any":        api.RestartPolicy_ANY,
		"on-failure": api.RestartPolicy_ON_FAILURE,
		"none":       api.RestartPolicy_NONE,
	}
}

// rollout converts update_config or rollback_config. By default, one task is updated at a time.
func rollout(f *firstError, path string, u *types.UpdateConfig) *api.UpdateConfig {
	if u == nil {
		return nil
	}
	spec := &api.UpdateConfig{
		Parallelism:     1,
		Delay:           f.periodOrNone(path+".delay", u.Delay),
		FailureAction:   choose(f, path+".failure_action", u.FailureAction, failureActions()),
		Monitor:         f.periodOrNone(path+".monitor", u.Monitor),
		MaxFailureRatio: u.MaxFailureRatio,
		Order:           choose(f, path+".order", u.Order, updateOrders()),
	}
	if u.Parallelism != nil {
		spec.Parallelism = *u.Parallelism
	}
	return spec
}

// restart converts deploy.restart_policy or, if there is none, the older restart. If others wait until the service is complete, it is by
// default not started again after that.
func (c *converter) restart(f *firstError, key, old string, p *types.RestartPolicy) *api.RestartPolicy {
	path := "services." + key + ".restart"
	if p != nil {
		if old != "" {
			c.report.ignoredBecause(path, "deploy.restart_policy is used instead")
		}
		path = "services." + key + ".deploy.restart_policy"
		spec := &api.RestartPolicy{
			Condition: choose(f, path+".condition", p.Condition, restartConditions()),
			Delay:     f.period(path+".delay", p.Delay),
			Window:    f.period(path+".window", p.Window),
		}
		if p.MaxAttempts != nil {
			spec.MaxAttempts = *p.MaxAttempts
		}
		if p.Condition == "" && c.endsByItself(key) {
			spec.Condition = api.RestartPolicy_ON_FAILURE
		}
		return spec
	}
	policy, count, counted := strings.Cut(old, ":")
	var attempts uint64
	if counted {
		n, err := strconv.ParseUint(count, 10, 32)
		if err != nil {
			f.fail("%s: %q is not a number of attempts", path, count)
		}
		attempts = n
	}
	switch policy {
	case "":
		if c.endsByItself(key) { // in Compose, no container is restarted by default
			return &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE}
		}
		return nil
	case "no":
		return &api.RestartPolicy{Condition: api.RestartPolicy_NONE}
	case "always", "unless-stopped":
		return &api.RestartPolicy{Condition: api.RestartPolicy_ANY, MaxAttempts: attempts}
	case "on-failure":
		return &api.RestartPolicy{Condition: api.RestartPolicy_ON_FAILURE, MaxAttempts: attempts}
	}
	f.fail("%s: %q is not one of always, no, on-failure, unless-stopped", path, policy)
	return nil
}
