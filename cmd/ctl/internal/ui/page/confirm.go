package page

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"holdfast/client"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/terminal/display"
)

// plan is an action as it would be done now. The user sees one plan and confirms it; then it is made again, and run if Seen is the same.
type plan struct {
	Title, Note string
	Warning     string   // set if the action deploys something that has failed, which the user must accept separately
	Caveats     []string // what a rollback skips, and what else the user may not expect of it
	AboutData   []string // the volumes that are replaced, or the tasks that stop because they cannot leave theirs
	Diffs       []diff   // none if there is nothing to do
	Seen        string   // the state that the diffs start from
	Back        string   // the view of the object
	args        []string
	// run fails with errkind.OutOfSequence if anything in the object has changed since the plan was made.
	run func(context.Context) error
}

type confirmView struct {
	*plan
	Target                   target
	Address, Command, Reason string
	Changed                  bool // since the user saw an earlier plan
	Follows                  bool
}

func preview(ctx context.Context, q *request) (v confirmView, err error) {
	q.Still = true // what the user confirms must be what the user has read
	if v.plan, err = planOf(ctx, q); err != nil {
		return v, err
	}
	if len(v.AboutData) > 0 { // the user must have read these, also if a task has come to the node after the plan was shown
		v.Seen += fmt.Sprintf(" %x", sha256.Sum256(fmt.Appendf(nil, "%q", v.AboutData)))
	}
	q.Title, v.Target, v.Follows, v.Reason = v.Title, q.Target, q.Follows, q.form.Get("reason")
	var pairs []string
	for _, name := range []string{"action", "kind", "id", "name", "version", "release", "replicas"} {
		pairs = append(pairs, name, q.form.Get(name))
	}
	v.Address, v.Command = address("do", pairs...), "ctl"
	for _, arg := range slices.Concat(q.server.cfg.TargetFlags, v.args) {
		v.Command += " " + display.ShellWord(arg)
	}
	return v, nil
}

func perform(ctx context.Context, q *request) (confirmView, error) {
	reason := strings.TrimSpace(q.form.Get("reason"))
	if !utf8.ValidString(reason) {
		return confirmView{}, errkind.Field("reason", "is not UTF-8")
	}
	// The managers change the status of an object all the time, which is no reason to ask the user again.
	return command.Retry(func() (confirmView, error) {
		v, err := preview(ctx, q)
		if err != nil {
			return v, err
		}
		v.Changed = v.Seen != q.form.Get("seen")
		if v.Changed || len(v.Diffs) == 0 || v.Warning != "" && !q.form.Has("anyway") {
			q.status = http.StatusConflict
			return v, nil
		}
		write := ctx
		if reason != "" {
			write = client.WithMessage(ctx, reason)
		}
		if err = v.run(write); err == nil {
			q.location = v.Back
		}
		return v, err
	})
}

func planOf(ctx context.Context, q *request) (*plan, error) {
	switch {
	case q.Viewer:
		return nil, errkind.New(errkind.NotAllowed, "your certificate only allows reading")
	case q.Stale != "":
		return nil, errkind.New(errkind.NoLeader, "nothing can be changed now").WithHint("try again when the warning is gone")
	}
	switch action := q.form.Get("action"); action {
	case "scale":
		return planScale(ctx, q)
	case "pause", "resume":
		return planPause(ctx, q, action)
	case "promote":
		return planPromoteService(ctx, q)
	case "promote-stack":
		return planPromoteStack(ctx, q)
	case "abort":
		return planAbort(ctx, q)
	case "restart", "run":
		return planForce(ctx, q, action)
	case "drain", "activate":
		return planAvailability(ctx, q, action)
	case "rollback", "restore":
		return planRestore(ctx, q, action)
	case "undo":
		return planUndoService(ctx, q)
	case "undo-stack":
		return planUndoStack(ctx, q)
	case "release":
		return planRelease(ctx, q)
	default:
		return nil, errkind.Field("action", "%q is unknown", action)
	}
}
