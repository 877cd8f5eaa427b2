package compose

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/schedule"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/servicespec"
)

// The labels of swarm-cronjob, a program that starts services of Docker's swarm on a schedule.
const (
	cronjobEnable      = "swarm.cronjob.enable"
	cronjobSchedule    = "swarm.cronjob.schedule"
	cronjobSkipRunning = "swarm.cronjob.skip-running"
	cronjobReplicas    = "swarm.cronjob.replicas"
)

// schedule reads the labels of swarm-cronjob, which the managers leave alone, since that program may be running. A service without replicas
// becomes a job if it has a schedule of either kind: swarm-cronjob has no other jobs.
func (c *converter) schedule(f *firstError, path string, d types.DeployConfig, spec *api.ServiceSpec) {
	at := func(label string) string { return path + ".labels." + label }
	replicas := uint64(1)
	if _, own := d.Labels[servicelabel.Schedule]; !own {
		var untranslatable firstError
		spec.Schedule, replicas = c.cronjob(&untranslatable, at, d.Labels, spec)
		if untranslatable.err != nil {
			c.report.warn(untranslatable.err.Error() + "; the swarm-cronjob labels are not converted to a schedule")
		}
		if spec.Schedule == nil {
			if d.Labels[servicelabel.TimeZone] != "" || d.Labels[servicelabel.Overlap] != "" {
				f.fail("%s: this label is required when a time zone or overlap label is set", at(servicelabel.Schedule))
			}
			return
		}
	}
	if r := spec.GetReplicated(); r != nil && r.Replicas == 0 {
		kinds.SetServiceMode(spec, "replicated-job", replicas)
		for key, config := range map[string]**api.UpdateConfig{"update_config": &spec.Update, "rollback_config": &spec.Rollback} {
			if *config != nil {
				*config = nil
				c.report.ignoredBecause(path+"."+key, "the service is a job")
			}
		}
	}
}

// cronjob reads the labels of swarm-cronjob. It returns the schedule and the number of tasks, or nil if they are off or f has an error.
func (c *converter) cronjob(f *firstError, at func(string) string, labels types.Labels, spec *api.ServiceSpec) (*api.Schedule, uint64) {
	if enabled := f.boolean(at(cronjobEnable), labels[cronjobEnable]); !enabled {
		return nil, 0
	}
	if r := spec.GetReplicated(); !servicespec.IsJob(spec) && (r == nil || r.Replicas > 0) {
		f.fail("%s: only jobs and services with 0 replicas can have a schedule", at(cronjobSchedule))
	}
	cron, replicas := labels[cronjobSchedule], uint64(1)
	const withSeconds = 6
	if fields := strings.Fields(cron); len(fields) == withSeconds && !strings.Contains(fields[0], "=") {
		if fields[0] != "0" {
			f.fail("%s: the seconds field of %q must be 0; a job can run at most once a minute", at(cronjobSchedule), cron)
		}
		cron = strings.Join(fields[1:], " ")
	}
	if text := labels[cronjobReplicas]; text != "" {
		n, err := strconv.ParseUint(text, 10, 32)
		if err != nil || n == 0 {
			f.fail("%s: %q is not a number of tasks", at(cronjobReplicas), text)
		}
		replicas = n
	}
	if _, err := schedule.Parse(cron, time.UTC); err != nil {
		f.fail("%s: %w", at(cronjobSchedule), err)
	}
	s := &api.Schedule{Cron: cron}
	if skip := f.boolean(at(cronjobSkipRunning), labels[cronjobSkipRunning]); !skip && labels[servicelabel.Overlap] == "" {
		s.Overlap = api.Schedule_REPLACE
	}
	if f.err != nil {
		return nil, 0
	}
	if labels[servicelabel.TimeZone] == "" && !strings.Contains(cron, "TZ=") {
		c.report.warn(fmt.Sprintf("%s: the time is in UTC; for another time zone, set the label %s", at(cronjobSchedule), servicelabel.TimeZone))
	}
	return s, replicas
}
