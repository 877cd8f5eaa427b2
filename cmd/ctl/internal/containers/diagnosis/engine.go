package diagnosis

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/moby/moby/api/types/container"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
	"holdfast/internal/wire/containers"
)

const (
	// Patience is how long to wait for an engine. A manager gives a relay a minute to start, and its error says more than ours.
	Patience = 90 * time.Second

	maxAnswer = 16 << 20
	// maxCheckLine leaves room for the engine's error about a missing program, which has the cause at its end.
	maxCheckLine = 400
	// defaultRetries is after how many failed checks an engine calls a container unhealthy.
	defaultRetries = 3
)

// inspection is the part of an engine's answer that is used. The rest includes the container's environment, which must not be shown.
type inspection struct {
	State struct {
		OOMKilled bool
		Health    container.Health
	}
	Config     struct{ Healthcheck container.HealthConfig }
	HostConfig struct{ Memory int64 }
	Mounts     []container.MountPoint
}

// AskEngine returns what the engine knows about the memory and the health check of a task's container. notice is called with the reasons
// for a delay.
func AskEngine(ctx context.Context, c holdfast.ContainersClient, t *api.Task, notice func(string)) ([]Finding, error) {
	ctx, cancel := context.WithTimeout(ctx, Patience)
	defer cancel()

	began := time.Now()
	found, err := inspect(ctx, c, t, notice)
	if deadline, _ := ctx.Deadline(); err != nil && !time.Now().Before(deadline) {
		waited := time.Since(began).Round(time.Second / 10)
		return nil, errkind.New(errkind.DeadlineReached, "gave up waiting for the engine after %v", waited).
			WithHint("try again, or run this on the node: docker inspect %.12s", t.Status.GetContainer().GetContainerID())
	}
	if err != nil {
		return nil, err
	}
	return []Finding{found.memory(), found.health(t)}, nil
}

func inspect(ctx context.Context, c holdfast.ContainersClient, t *api.Task, notice func(string)) (found inspection, _ error) {
	operation := &holdfast.ContainerBegin_Inspect{Inspect: &holdfast.ContainerInspect{}}
	stream, err := containers.Open(ctx, c, &holdfast.ContainerBegin{TaskID: t.ID, Operation: operation}, notice)
	if err != nil {
		return found, err
	}
	out := stream.Output()
	defer out.Close()

	data, err := io.ReadAll(io.LimitReader(out, maxAnswer))
	if err != nil {
		return found, err
	}
	return found, decode(data, &found)
}

func decode(data []byte, answer any) error {
	if err := json.Unmarshal(data, answer); err != nil {
		return fmt.Errorf("the engine's answer is not valid: %w", err)
	}
	return nil
}

func (i *inspection) memory() Finding {
	const killed = "out of memory: the kernel killed a process in the container, "
	switch {
	case !i.State.OOMKilled:
		return Finding{Text: "the engine has recorded no out-of-memory kill"}
	case i.HostConfig.Memory == 0:
		return Finding{Text: killed + "which has no memory limit, so the node itself ran out"}
	}
	return Finding{Text: killed + "whose memory limit is " + display.Size(i.HostConfig.Memory)}
}

// health ignores the container's health status, because an engine calls every container unhealthy once it has stopped.
func (i *inspection) health(t *api.Task) Finding {
	config, results := i.Config.Healthcheck, i.State.Health.Log
	if len(config.Test) == 0 || config.Test[0] == "NONE" {
		return Finding{Text: "the container has no health check"}
	}

	check := "the health check"
	if len(t.Spec.GetContainer().GetHealthcheck().GetTest()) == 0 {
		check = "the image's own health check"
	}

	// Checks continue while an unhealthy container is being stopped. Those fail because of the stop, so they would hide the cause.
	retries := cmp.Or(config.Retries, defaultRetries)
	sinceUnhealthy := i.State.Health.FailingStreak - retries
	at := max(0, len(results)-1-max(0, sinceUnhealthy))
	if len(results) == 0 || results[at] == nil {
		return Finding{Text: check + " has not run"}
	}
	last := results[at]

	f := Finding{Output: appendOutput(nil, strings.TrimSpace(last.Output), maxCheckLine)}
	switch {
	case last.ExitCode == 0:
		return Finding{Text: check + " passed when it last ran"}
	case sinceUnhealthy >= 0:
		f.Text = fmt.Sprintf("unhealthy: %s failed with exit code %d", check, last.ExitCode)
	default:
		f.Text = fmt.Sprintf("%s has not made the container unhealthy, but it last failed with exit code %d", check, last.ExitCode)
	}

	if len(f.Output) == 0 {
		f.Text += ", and printed nothing"
	} else {
		f.Text += ", and printed:"
	}
	return f
}
