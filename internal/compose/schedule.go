package compose

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/compose-spec/compose-go/v2/types"

	"holdfast/api"
	"holdfast/internal/kinds"
	"holdfast/internal/schedule"
	"holdfast/internal/servicelabel"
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
		if enabled := f.boolean(at(cronjobEnable), d.Labels[cronjobEnable]); !enabled {
			if d.Labels[servicelabel.TimeZone] != "" || d.Labels[servicelabel.Overlap] != "" {
				f.fail("%s: is missing; the other labels say more about it", at(servicelabel.Schedule))
			}
			return
		}
		spec.Schedule, replicas = c.cronjob(f, at, d.Labels)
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
	if spec.Schedule != nil && !kinds.IsJob(spec) {
		f.fail("%s: only jobs have a schedule; set %s.mode to replicated-job or global-job", at(cronjobSchedule), path)
	}
}

// cronjob reads the labels of swarm-cronjob. It returns the schedule and the number of tasks.
func (c *converter) cronjob(f *firstError, at func(string) string, labels types.Labels) (*api.Schedule, uint64) {
	cron, replicas := labels[cronjobSchedule], uint64(1)
	const withSeconds = 6
	if fields := strings.Fields(cron); len(fields) == withSeconds {
		if fields[0] != "0" {
			f.fail("%s: %q has seconds; a job can run once a minute at most", at(cronjobSchedule), cron)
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
	if labels[servicelabel.TimeZone] == "" {
		c.report.warn(fmt.Sprintf("%s: the time is in UTC; for another time zone, set the label %s", at(cronjobSchedule), servicelabel.TimeZone))
	}
	return s, replicas
}
