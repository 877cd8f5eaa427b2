package page

import (
	"context"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/containers/diagnosis"
	"holdfast/internal/model/orchestration/task"
)

// cause is what the container of a failed task says, below the explanation of its service.
type cause struct {
	Task    link
	Log     []string
	Missing string // why lines may be missing
	Engine  *engineView
}

// engineView is what an engine knows about a container. Until the user asks for that, it has only its button.
type engineView struct {
	answer[[]diagnosis.Finding]
	Toggle toggle
}

// causeOf returns nil unless there is a failed task, and the user may read logs.
func causeOf(ctx context.Context, q *request, t *api.Task, nodes map[string]*api.Node) *cause {
	if t == nil || !q.mayReadLogs() || q.noLeader {
		return nil
	}

	log, err := diagnosis.LogEnd(ctx, q.client, t)
	c := &cause{Task: taskLink(t), Log: log.Output}
	if err != nil {
		c.Missing = err.Error()
	}

	if diagnosis.EngineMayKnowMore(t) {
		c.Engine = engineViewOf(ctx, q, t, nodes[t.NodeID])
	}
	return c
}

// engineViewOf returns nil if the engine cannot be asked about a task.
func engineViewOf(ctx context.Context, q *request, t *api.Task, n *api.Node) *engineView {
	if !q.mayAskEngines() || !diagnosis.IsReachable(t, n) || t.Status.State < api.TaskState_STARTING {
		return nil
	}

	v := &engineView{Toggle: q.toggle("ask", "Ask the engine", "Hide the answer")}
	if !v.Toggle.On {
		return v
	}

	engines := q.client.Containers()
	key := t.ID + " " + t.Status.State.String()
	v.answer = q.server.findings.look(ctx, key, func(ctx context.Context, notice func(string), report func([]diagnosis.Finding)) error {
		// The answer can change for as long as the container runs.
		for {
			findings, err := diagnosis.AskEngine(ctx, engines, t, notice)
			if err != nil {
				return err
			}
			report(findings)
			if task.Ended(t) {
				return nil
			}

			select {
			case <-ctx.Done():
				return nil
			case <-time.After(inquiryRetry):
			}
		}
	})
	return v
}
