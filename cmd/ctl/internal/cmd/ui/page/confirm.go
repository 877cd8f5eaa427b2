package page

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"holdfast/cmd/ctl/internal/command"
	"holdfast/cmd/ctl/internal/deploy/stopping"
	"holdfast/cmd/ctl/internal/objects/past"
	"holdfast/errkind"
	"holdfast/internal/cli/display"
)

// plan is an action as it would be done now. The user sees one plan and confirms it; then it is made again, and run if it has no new part.
// Its target, warnings and questions come from the managers' dry run, or from a function that the command calls, too.
type plan struct {
	Title, Note string
	Failure     string // set if the action deploys something that has failed, which the user must accept separately
	Warnings    []string
	Questions   []command.Question
	Diffs       []diff           // none if there is nothing to do
	Contents    []past.FieldLine // of a service that comes back
	Seen        string           // the state that the diffs start from
	Back        string           // the view of the object
	args        []string
	// run makes one write, and the same one if it is called again. It fails with errkind.OutOfSequence if anything in the object has
	// changed since the plan was made.
	run func(context.Context) error
}

type confirmView struct {
	*plan
	Target                   target
	Address, Command, Reason string
	Changed                  bool      // since the user saw an earlier plan
	Unanswered               bool      // the user has confirmed without ticking all boxes
	DoneAt                   time.Time // zero until the action is done
	Doubt                    string    // why it is not known whether the action was done
}

// preview shows the plan of an action, or what became of it. Pages are not cached, so the browser's Back button loads it again. The
// request ID in the address shows that this is the same action, and not a new one.
func preview(ctx context.Context, q *request) (confirmView, error) {
	q.Still = true // what the user confirms must be what the user has read
	if !q.form.Has("request") {
		err := checkMayAct(q)
		if err == nil {
			q.location = actionAddress(q, q.server.attempts.issue())
		}
		return confirmView{}, err
	}

	a, err := q.server.attempts.acquire(ctx, q, false)
	if err != nil {
		return confirmView{}, err
	}
	defer a.release()
	if a.sent != nil {
		q.Title = a.sent.Title
		return *a.sent, nil
	}
	return describe(ctx, q)
}

// perform does an action, unless it was done with the same request ID before.
func perform(ctx context.Context, q *request) (confirmView, error) {
	if !utf8.ValidString(q.form.Get("reason")) {
		return confirmView{}, errkind.Field("reason", "is not UTF-8")
	}
	if q.Viewer {
		return confirmView{}, checkMayAct(q)
	}
	a, err := q.server.attempts.acquire(ctx, q, true)
	if err != nil {
		return confirmView{}, err
	}
	defer a.release()

	if a.isDone() {
		q.Title = a.sent.Title
		return *a.sent, nil
	}

	// The managers change the status of an object all the time, which is no reason to ask the user again.
	return command.Retry(func() (confirmView, error) {
		if a.sent == nil {
			v, err := describe(ctx, q)
			if err != nil {
				return v, err
			}
			v.Changed = !v.wasRead(q.form)
			v.Unanswered = !v.Changed && !v.isAgreedTo(q.form)
			if v.Changed || v.Unanswered || len(v.Diffs) == 0 {
				q.status = http.StatusConflict
				return v, nil
			}
			a.sent, a.writeID = &v, q.client.NewRequestID()
		}

		v, err := a.send(ctx, q.server.cfg.Clock)
		q.Title = v.Title
		if v.Doubt != "" {
			q.status = http.StatusServiceUnavailable
		} else if err == nil {
			q.location = v.Back
		}
		return v, err
	})
}

// promise adds a warning that limits what the action does. Unlike other warnings, it must still hold when the user confirms.
func (p *plan) promise(warning string) {
	p.Warnings, p.Seen = append(p.Warnings, warning), p.Seen+" "+warning
}

// Digests has a word for each part of a plan that the user must have read. The form sends them back.
func (p *plan) Digests() string {
	digest := func(part any) string { return fmt.Sprintf("%x ", sha256.Sum256(fmt.Appendf(nil, "%#v", part))) }
	all := digest(p.Seen)
	if p.Failure != "" {
		all += digest(p.Failure)
	}
	for _, warning := range p.Warnings {
		all += digest(warning)
	}
	for _, question := range p.Questions {
		all += digest(question)
	}
	return all
}

// wasRead reports whether the preview that sent a form had all parts of a plan. A warning whose cause came later must be read. One whose
// cause has gone, such as a job that has finished meanwhile, is no reason to ask again.
func (p *plan) wasRead(form url.Values) bool {
	read := strings.Fields(form.Get("seen"))
	return !slices.ContainsFunc(strings.Fields(p.Digests()), func(part string) bool { return !slices.Contains(read, part) })
}

// isAgreedTo reports whether a form has all boxes of a plan ticked.
func (p *plan) isAgreedTo(form url.Values) bool {
	isOpen := func(question command.Question) bool { return !slices.Contains(form["yes"], question.Name) }
	return !slices.ContainsFunc(p.Questions, isOpen) && (p.Failure == "" || form.Has("anyway"))
}

// describe plans the action that a request names.
func describe(ctx context.Context, q *request) (v confirmView, err error) {
	if err := checkMayAct(q); err != nil {
		return v, err
	}
	if v.plan, err = planOf(ctx, q); err != nil {
		return v, err
	}

	v.Questions = slices.DeleteFunc(v.Questions, func(question command.Question) bool { return len(question.Causes) == 0 })
	var names []string
	for _, question := range v.Questions {
		names = append(names, question.Name)
	}
	if len(names) > 0 {
		v.args = append(v.args, "--yes="+strings.Join(names, ","))
	}

	q.Title, v.Target, v.Reason = v.Title, q.Target, strings.TrimSpace(q.form.Get("reason"))
	v.Address, v.Command = actionAddress(q, q.form.Get("request")), "ctl"
	for _, arg := range slices.Concat(q.server.cfg.TargetFlags, v.args) {
		v.Command += " " + display.ShellWord(arg)
	}
	return v, nil
}

// actionAddress returns the address of the action that a request names, with a request ID.
func actionAddress(q *request, requestID string) string {
	pairs := []string{"request", requestID}
	for _, name := range []string{"action", "kind", "id", "name", "version", "release", "replicas"} {
		pairs = append(pairs, name, q.form.Get(name))
	}
	return address("do", pairs...)
}

func checkMayAct(q *request) error {
	switch {
	case q.Viewer:
		return errkind.New(errkind.NotAllowed, "your certificate only allows reading in the web UI").
			WithHint("a stack's certificate can change that stack on the command line")
	case q.Stale != "":
		return errkind.New(errkind.NoLeader, "nothing can be changed now").WithHint("try again when the warning is gone")
	}
	return nil
}

func planOf(ctx context.Context, q *request) (*plan, error) {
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
	case "stop", "start":
		return planStop(ctx, q, stopping.Services, action, "id")
	case "stop-stack", "start-stack":
		return planStop(ctx, q, stopping.Stacks, strings.TrimSuffix(action, "-stack"), "name")
	case "release":
		return planRelease(ctx, q)
	default:
		return nil, errkind.Field("action", "%q is unknown", action)
	}
}
