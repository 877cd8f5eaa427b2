// Package servicelabel reads the holdfast.* labels of services. They set the fields of a spec that docker and Compose files have no
// words for.
//
//	spec.Annotations.Labels = map[string]string{servicelabel.ReplaceAfter: "never"}
//	faults := servicelabel.Apply(nil, spec) // sets spec.NodeLoss
//
// The controllers read only the fields. While a service has a label, the label decides the value of its field.
package servicelabel

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/schedule"
	"holdfast/internal/model/servicespec"
)

// The labels that the managers read.
const (
	ReplaceAfter     = "holdfast.replace-after"
	StartDeadline    = "holdfast.start-deadline"
	ProgressDeadline = "holdfast.progress-deadline"
	Canary           = "holdfast.canary"
	PromoteAfter     = "holdfast.promote-after"
	RestartMaxDelay  = "holdfast.restart-max-delay"
	Rebalance        = "holdfast.rebalance"
	Sticky           = "holdfast.sticky"
	Schedule         = "holdfast.schedule"
	TimeZone         = "holdfast.schedule.time-zone"
	Overlap          = "holdfast.schedule.overlap"
	Suspended        = "holdfast.schedule.suspended"
)

// setting is a field of a spec that both a label and a flag of ctl can set.
type setting struct {
	label, flag string
	// get returns the field's value as the text of a label, or "" if it has its default.
	get func(*api.ServiceSpec) string
	// set parses a text into the field; "" is the default. It changes nothing that the spec points to, since that may be shared.
	set func(*api.ServiceSpec, string) error
}

// settings returns all settings. The schedule comes before those that say more about it.
func settings() []setting {
	return []setting{
		{ReplaceAfter, "replace-after", nodeLoss, setNodeLoss},
		{StartDeadline, "start-deadline", func(s *api.ServiceSpec) string { return durationText(s.StartDeadline) }, setStartDeadline},
		{ProgressDeadline, "update-progress-deadline", progressDeadline, setProgressDeadline},
		{Canary, "update-canary", canary, setCanary},
		{PromoteAfter, "update-promote-after", promoteAfter, setPromoteAfter},
		{RestartMaxDelay, "restart-max-delay", restartMaxDelay, setRestartMaxDelay},
		boolean(Rebalance, "rebalance", func(s *api.ServiceSpec) *bool { return &s.Rebalance }),
		boolean(Sticky, "sticky", func(s *api.ServiceSpec) *bool { return &s.Sticky }),
		{Schedule, "schedule", func(s *api.ServiceSpec) string { return s.Schedule.GetCron() }, setCron},
		{TimeZone, "time-zone", func(s *api.ServiceSpec) string { return s.Schedule.GetTimeZone() }, setTimeZone},
		{Overlap, "schedule-overlap", overlap, setOverlap},
		{Suspended, "schedule-suspend", suspended, setSuspended},
	}
}

// unfit returns why the setting means nothing for a service, or "".
func (o setting) unfit(s *api.ServiceSpec) string {
	switch {
	case strings.HasPrefix(o.label, Schedule) && !servicespec.IsJob(s):
		return "only jobs have a schedule; use the mode replicated-job or global-job"
	case strings.HasPrefix(o.label, Schedule+".") && s.Schedule == nil:
		return "the label " + Schedule + " is missing"
	case slices.Contains([]string{ProgressDeadline, Canary, PromoteAfter}, o.label) && servicespec.IsJob(s):
		return "a job has no rolling updates"
	}
	return ""
}

func boolean(label, flag string, field func(*api.ServiceSpec) *bool) setting {
	get := func(s *api.ServiceSpec) string {
		if *field(s) {
			return "true"
		}
		return ""
	}
	return setting{label, flag, get, func(s *api.ServiceSpec, text string) (err error) {
		if *field(s), err = strconv.ParseBool(cmp.Or(text, "false")); err != nil {
			return fmt.Errorf("%q is neither true nor false", text)
		}
		return nil
	}}
}

func nodeLoss(s *api.ServiceSpec) string {
	if s.NodeLoss.GetWait() {
		return "never"
	}
	return durationText(s.NodeLoss.GetDelay())
}

func setNodeLoss(s *api.ServiceSpec, text string) (err error) {
	s.NodeLoss = nil
	if text != "" {
		s.NodeLoss, err = servicespec.ParseNodeLoss(text)
	}
	return err
}

func setStartDeadline(s *api.ServiceSpec, text string) error {
	return setDuration(&s.StartDeadline, text)
}

func progressDeadline(s *api.ServiceSpec) string { return durationText(s.Update.GetProgressDeadline()) }

func setProgressDeadline(s *api.ServiceSpec, text string) error {
	if s.Update == nil && text == "" {
		return nil
	}
	return setDuration(&OwnUpdate(s).ProgressDeadline, text)
}

func canary(s *api.ServiceSpec) string {
	if s.Update.GetCanary() == 0 {
		return ""
	}
	return strconv.FormatUint(s.Update.Canary, 10)
}

func setCanary(s *api.ServiceSpec, text string) error {
	n, err := strconv.ParseUint(cmp.Or(text, "0"), 10, 64)
	if err != nil {
		return fmt.Errorf("%q is not a number of tasks", text)
	}
	if n != s.Update.GetCanary() {
		OwnUpdate(s).Canary = n
	}
	return nil
}

func promoteAfter(s *api.ServiceSpec) string { return durationText(s.Update.GetPromoteAfter()) }

func setPromoteAfter(s *api.ServiceSpec, text string) error {
	if s.Update == nil && text == "" {
		return nil
	}
	return setDuration(&OwnUpdate(s).PromoteAfter, text)
}

func restartMaxDelay(s *api.ServiceSpec) string { return durationText(s.RestartMaxDelay) }

func setRestartMaxDelay(s *api.ServiceSpec, text string) error {
	return setDuration(&s.RestartMaxDelay, text)
}

// OwnUpdate gives a spec an update config that it does not share, and returns it.
func OwnUpdate(s *api.ServiceSpec) *api.UpdateConfig {
	s.Update = cmp.Or(s.Update, &api.UpdateConfig{Parallelism: 1}).Copy()
	return s.Update
}

func setCron(s *api.ServiceSpec, text string) error {
	if text == "" {
		s.Schedule = nil
		return nil
	}
	ownSchedule(s).Cron = text
	_, err := schedule.Parse(text, time.UTC)
	return err
}

func setTimeZone(s *api.ServiceSpec, text string) error {
	ownSchedule(s).TimeZone = text
	_, err := schedule.Zone(text)
	return err
}

func overlap(s *api.ServiceSpec) string {
	if s.Schedule.GetOverlap() == api.Schedule_SKIP {
		return ""
	}
	return display.Word(s.Schedule.Overlap)
}

func setOverlap(s *api.ServiceSpec, text string) error {
	n, known := api.Schedule_Overlap_value[strings.ToUpper(text)]
	if !known && text != "" {
		return fmt.Errorf("%q is not one of replace, skip, wait", text)
	}
	ownSchedule(s).Overlap = api.Schedule_Overlap(n)
	return nil
}

func suspended(s *api.ServiceSpec) string {
	if s.Schedule.GetSuspended() {
		return "true"
	}
	return ""
}

func setSuspended(s *api.ServiceSpec, text string) error {
	value, err := strconv.ParseBool(cmp.Or(text, "false"))
	if err != nil {
		return fmt.Errorf("%q is neither true nor false", text)
	}
	ownSchedule(s).Suspended = value
	return nil
}

// ownSchedule gives a spec a schedule that it does not share.
func ownSchedule(s *api.ServiceSpec) *api.Schedule {
	s.Schedule = cmp.Or(s.Schedule, &api.Schedule{}).Copy()
	return s.Schedule
}

func durationText(d *types.Duration) string {
	value, err := types.DurationFromProto(d)
	if err != nil { // also for nil
		return ""
	}
	return value.String()
}

func setDuration(field **types.Duration, text string) error {
	*field = nil
	if text == "" {
		return nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 {
		return fmt.Errorf("%q is not a duration such as 10m", text)
	}
	*field = types.DurationProto(d)
	return nil
}
