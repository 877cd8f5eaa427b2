package compose

import (
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/internal/model/kinds"
)

// Labels give jobs a schedule, and also those of swarm-cronjob do.
func TestSchedule(t *testing.T) {
	const daily, left = "swarm.cronjob.enable=true, swarm.cronjob.schedule=0 3 * * *",
		"the swarm-cronjob labels are not converted to a schedule"
	for name, c := range map[string]struct {
		deploy  string
		mode    string
		want    *api.Schedule
		warning string
	}{
		"a job": {
			"{mode: global-job, labels: {holdfast.schedule: 0 3 * * *, holdfast.schedule.time-zone: Europe/Berlin, holdfast.schedule.overlap: wait}}",
			"global-job", &api.Schedule{Cron: "0 3 * * *", TimeZone: "Europe/Berlin", Overlap: api.Schedule_WAIT}, "",
		},
		"a service without replicas": {
			"{replicas: 0, labels: {holdfast.schedule: '@daily'}}", "replicated-job", &api.Schedule{Cron: "@daily"}, "",
		},
		"swarm-cronjob": {
			"{replicas: 0, restart_policy: {condition: none}, labels: [swarm.cronjob.enable=true, swarm.cronjob.schedule=* * * * *]}",
			"replicated-job", &api.Schedule{Cron: "* * * * *", Overlap: api.Schedule_REPLACE}, "the time is in UTC",
		},
		"swarm-cronjob with seconds": {
			"{replicas: 0, update_config: {delay: 1s}, labels: [swarm.cronjob.enable=true, swarm.cronjob.schedule=0 0 3 * * *, swarm.cronjob.skip-running=true]}",
			"replicated-job", &api.Schedule{Cron: "0 3 * * *"}, "update_config: ignored: the service is a job",
		},
		"swarm-cronjob with replicas":       {"{labels: [" + daily + "]}", "replicated", nil, "with 0 replicas can have a schedule; " + left},
		"swarm-cronjob on every node":       {"{mode: global, labels: [" + daily + "]}", "global", nil, left},
		"swarm-cronjob with a wrong count":  {"{replicas: 0, labels: [swarm.cronjob.replicas=x, " + daily + "]}", "replicated", nil, left},
		"swarm-cronjob with a wrong switch": {"{replicas: 0, labels: [swarm.cronjob.enable=maybe]}", "replicated", nil, left},
		"swarm-cronjob every five seconds": {
			"{replicas: 0, labels: [swarm.cronjob.enable=true, swarm.cronjob.schedule=*/5 * * * * *]}", "replicated", nil, "once a minute",
		},
		"swarm-cronjob that is switched off": {
			"{replicas: 0, labels: [swarm.cronjob.enable=false, swarm.cronjob.schedule=* * * * *]}", "replicated", nil, "",
		},
	} {
		result, err := Load(t.Context(), Options{Files: []string{"-"}, Stack: "s", Stdin: strings.NewReader("services: {web: {image: a, deploy: " + c.deploy + "}}")})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		spec := &result.Request.Services[0]
		if mode := kinds.ServiceMode(spec); mode != c.mode || !spec.Schedule.Equal(c.want) {
			t.Errorf("%s: a %s with %v, want a %s with %v", name, mode, spec.Schedule, c.mode, c.want)
		}
		if warnings := strings.Join(result.Warnings, "\n"); !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
			t.Errorf("%s: warnings %q, want %q", name, warnings, c.warning)
		}
	}
}
