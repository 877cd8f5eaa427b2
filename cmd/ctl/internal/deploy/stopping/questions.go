package stopping

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/cmd/ctl/internal/deploy/rollout"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
)

// The names of the questions.
const (
	askRunningJob      = "stop-job"
	askAnonymousVolume = "anonymous-volume"
)

const (
	// enginePatience is how long all engines together may take to describe their containers. A stop must also work if they cannot.
	enginePatience = 10 * time.Second
	maxAsking      = 8
)

// Questions returns what a user must agree to before some services are stopped, and warnings about what could not be found out. Only the
// engines know the anonymous volumes that an image declares.
func Questions(
	ctx context.Context, c *client.Client, services []*api.Service, asksEngines bool,
) (_ []command.Question, warnings []string, _ error) {
	services = slices.DeleteFunc(slices.Clone(services), progress.IsStopped)
	slices.SortFunc(services, func(a, b *api.Service) int {
		return display.CompareNames(a.Spec.Annotations.Name, b.Spec.Annotations.Name)
	})

	jobs := command.Question{Name: askRunningJob, Prompt: "Interrupt the run?"}
	var samples []*api.Task
	for _, s := range services {
		tasks, err := rollout.TasksOf(ctx, c, holdfast.Selector{ServiceIDs: []string{s.ID}})
		if err != nil {
			return nil, nil, err
		}

		hasBegun := func(t *api.Task) bool { return task.HasBegunRun(s, t) }
		switch {
		case !servicespec.IsJob(&s.Spec):
			samples = append(samples, oneOfEachSpec(tasks)...)
		case servicespec.JobRuns(s) && slices.ContainsFunc(tasks, hasBegun):
			jobs.Causes = append(jobs.Causes, "the job "+s.Spec.Annotations.Name+" is in the middle of a run, "+fateOfRun(s))
		}
	}

	causes, warnings := anonymousVolumes(ctx, c, samples, asksEngines)
	volumes := command.Question{
		Name: askAnonymousVolume, Causes: causes, Prompt: "Stop, and leave that data behind?",
		WayOut: "to keep the data, copy it first: ctl service cp SERVICE:PATH DIRECTORY",
	}
	return []command.Question{jobs, volumes}, warnings, nil
}

func fateOfRun(job *api.Service) string {
	switch restart := job.Spec.Task.Restart; {
	case job.Spec.Schedule != nil:
		return "which will not be continued"
	case restart != nil && restart.Condition == api.RestartPolicy_NONE:
		return "which will fail"
	}
	return "and its unfinished tasks will start over"
}

// oneOfEachSpec returns a running task for each spec that the running tasks of a service have.
func oneOfEachSpec(tasks []*api.Task) (samples []*api.Task) {
	for _, t := range tasks {
		isAlike := func(other *api.Task) bool { return servicespec.SameWork(&other.Spec, &t.Spec) }
		if task.Wanted(t) && task.Running(t) && !slices.ContainsFunc(samples, isAlike) {
			samples = append(samples, t)
		}
	}
	return samples
}

// anonymousVolumes describes the anonymous volumes of some tasks. If an engine cannot be asked, only those in the spec are known.
func anonymousVolumes(ctx context.Context, c *client.Client, tasks []*api.Task, asksEngines bool) (causes, warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, patienceWithin(ctx))
	defer cancel()

	paths, errs := make([][]string, len(tasks)), make([]error, len(tasks))
	var asking errgroup.Group
	asking.SetLimit(maxAsking)
	for i, t := range tasks {
		if asksEngines {
			asking.Go(func() error {
				paths[i], errs[i] = diagnosis.AnonymousVolumes(ctx, c.Containers(), t)
				return nil
			})
		}
	}
	asking.Wait() //nolint:errcheck,gosec // errs has them

	warned := map[string]bool{}
	for i, t := range tasks {
		name := t.ServiceAnnotations.Name
		if errs[i] != nil && !errkind.Is(errs[i], errkind.NotAllowed) && !warned[name] {
			warned[name] = true
			warnings = append(warnings, fmt.Sprintf("it is not known whether the image of %s declares an anonymous volume: %v", name, errs[i]))
		}

		for _, m := range t.Spec.GetContainer().GetMounts() {
			if m.GetType() == api.Mount_VOLUME && m.Source == "" && !m.Readonly {
				paths[i] = append(paths[i], m.Target)
			}
		}
		for _, path := range slices.Compact(slices.Sorted(slices.Values(paths[i]))) {
			causes = append(causes, fmt.Sprintf("%s has an anonymous volume at %s, and will start with an empty one", name, path))
		}
	}
	return slices.Compact(causes), warnings
}

// patienceWithin leaves half of a command's time for the stop itself.
func patienceWithin(ctx context.Context) time.Duration {
	if deadline, isLimited := ctx.Deadline(); isLimited {
		return min(enginePatience, time.Until(deadline)/2)
	}
	return enginePatience
}
