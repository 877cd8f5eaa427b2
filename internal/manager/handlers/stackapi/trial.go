package stackapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/internal/cli/display"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicestate"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/orchestration/verdict"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

const (
	// defaultDeadline is how long nothing more of a stack may come up before its release has failed. The progress deadline in the update
	// config of a service takes its place.
	defaultDeadline = 10 * time.Minute
	// restartTime is how long the controllers may take to replace a task that has ended.
	restartTime = 5 * time.Second
)

// trial finds out what has become of a stack's newest release. It uses only the stored state and the time.
type trial struct {
	release  *api.Release
	now      time.Time
	services []*subject
	nodes    map[string]*api.Node
	begins   time.Time // since when the tasks could start, or zero if they cannot yet
	again    time.Time // when to look again if nothing happens, or zero

	// inherited has the revisions of the atomic releases whose promise this one has taken over: see prepareRecord.
	inherited []uint64
}

// subject is a service of the stack.
type subject struct {
	*api.Service
	tasks   []*api.Task // as sorted by task.Sort
	count   progress.Count
	verdict *api.Verdict
	up      time.Time // when the last of the tasks that are as wanted came up
	// untried is the release's spec, if somebody has changed the service before the tasks of that spec had stayed up.
	untried *api.ServiceSpec
	// isExcused is set if its crashes do not count against the release: see excuseNeighbors.
	isExcused bool
}

// finding is the outcome of a release, if it is known.
type finding struct {
	succeeded bool
	failure   string
	repaired  bool // the release has failed, but the stack runs well with what somebody has changed since
}

func newTrial(tx store.ReadTx, stack string, release *api.Release, now time.Time) (*trial, error) {
	t := &trial{release: release, now: now, nodes: map[string]*api.Node{}}
	var joined time.Time // when the first engine did
	for n := range find(tx, store.Nodes, store.All()) {
		t.nodes[n.ID] = n
		if at := store.Time(n.Meta.CreatedAt); kinds.IsWorker(n) && (joined.IsZero() || at.Before(joined)) {
			joined = at
		}
	}
	if !joined.IsZero() {
		t.begins = latest(joined, store.Time(release.Meta.CreatedAt))
		for c := range find(tx, store.Clusters, store.All()) { // the managers may run services only since the last change of its spec
			t.begins = latest(t.begins, store.Time(store.SpecAt(&c.Meta)))
		}
	}
	if release.Recorded && release.Atomic {
		all := readReleases(tx, stack)
		for r := all.find(release.Number - 1); r.GetAtomic() && r.SucceededAt == nil; r = all.find(r.Number - 1) {
			t.inherited = append(t.inherited, r.Meta.CreatedVersion.Index)
		}
	}
	log, hasLog := store.LogOf(tx)
	for _, o := range services().ofStack(tx, stack) {
		s := &subject{Service: o}
		if !joined.IsZero() {
			t.begins = latest(t.begins, store.Time(o.StartedAt))
		}
		if hasLog {
			s.untried = untried(log, release, o)
		}
		var err error
		if s.tasks, err = store.Tasks.FindAll(tx, store.ByServiceID(o.ID)); err != nil {
			return nil, err
		}
		task.Sort(s.tasks)
		s.count = progress.Of(o, s.tasks, t.nodes)
		for _, one := range s.tasks {
			if progress.Counts(o, one, t.nodes) && progress.IsGood(o, one, t.nodes) {
				s.up = latest(s.up, store.Time(one.RunningAt))
			}
		}
		s.verdict = t.verdictOf(s)
		t.services = append(t.services, s)
	}
	slices.SortFunc(t.services, func(a, b *subject) int { return strings.Compare(a.Spec.Annotations.Name, b.Spec.Annotations.Name) })

	if hasLog && slices.ContainsFunc(t.services, (*subject).hasCrashed) {
		t.excuseNeighbors(tx, log, readReleases(tx, stack))
	}
	return t, nil
}

func (s *subject) hasCrashed() bool { return slices.ContainsFunc(s.tasks, task.HasCrashed) }

func (t *trial) verdictOf(s *subject) *api.Verdict {
	v, again := verdict.Current(s.Service, func() verdict.Evidence {
		return verdict.Evidence{Tasks: s.tasks, Node: func(id string) *api.Node { return t.nodes[id] }, HasEngines: true, Now: t.now}
	})
	t.over(again)
	return v
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// over reports whether a time has come. If not, the release is looked at again then.
func (t *trial) over(at time.Time) bool {
	if !t.now.Before(at) {
		return true
	}
	if t.again.IsZero() || at.Before(t.again) {
		t.again = at
	}
	return false
}

// judge decides whether the release has succeeded or failed, or neither yet.
func (t *trial) judge() finding {
	if len(t.services) == 0 {
		return finding{succeeded: true}
	}
	if t.begins.IsZero() {
		return finding{}
	}

	var failures []string
	var late []*subject
	stopped := slices.DeleteFunc(slices.Clone(t.services), func(s *subject) bool { return !progress.IsStopped(s.Service) })
	settled, awaitsStart := true, false
	for _, s := range t.services {
		found := t.standingOf(s, stopped)
		settled, awaitsStart = settled && !found.isUnsettled, awaitsStart || found.awaitsStart
		if found.isLate {
			late = append(late, s)
		}
		if found.failure != "" {
			failures = append(failures, s.says(found.failure))
		}
	}

	if awaitsStart { // the late services may only lack the stopped ones
		return finding{failure: strings.Join(failures, "; ")}
	}
	if len(failures) == 0 && len(late) > 0 {
		failures = t.giveUp(late)
	}
	if len(failures)+len(late) == 0 && settled {
		return t.judgeSettled()
	}
	return finding{failure: strings.Join(failures, "; ")}
}

// standing is what one service contributes to the outcome of a release. The zero value holds nothing up.
type standing struct {
	failure     string
	isUnsettled bool
	isLate      bool // it does not have its tasks yet
	awaitsStart bool // it is stopped, or needs a service that is
}

func (t *trial) standingOf(s *subject, stopped []*subject) standing {
	stuck, rollout := s.stuck(t.nodes), servicestate.OfRollout(s.Service)
	switch {
	case s.Spec.Schedule != nil, s.isExcused: // the runs of a schedule are not part of the deployment
		return standing{}
	case rollout == servicestate.Stopped:
		return standing{awaitsStart: progress.WasStoppedUntried(s.Service, t.release)}
	case s.waitsFor(stopped):
		return standing{awaitsStart: true}
	case rollout == servicestate.Canary, rollout == servicestate.Paused: // somebody will resume or promote it, or deploy something else
		return standing{isUnsettled: true}
	case t.isUndone(s):
		return standing{failure: t.undone(s)}
	case s.UpdateStatus.GetProgress().GetStalled():
		return standing{failure: s.UpdateStatus.Message}
	case stuck != nil:
		return standing{isUnsettled: true, failure: t.stuckTooLong(stuck)}
	case servicespec.JobAwaitsRetry(s.Service): // no task shows that if the run has given up on a lost node
		return standing{failure: "its run has failed: " + servicespec.LastJobRun(s.Service).Message}
	case !s.count.Reached():
		return standing{isLate: true}
	}
	return standing{isUnsettled: !t.isSettled(s) || t.mayStartAgain(s)}
}

// stuckTooLong describes a stuck task, or returns "" if it may still be replaced.
func (t *trial) stuckTooLong(stuck *api.Task) string {
	since := latest(t.begins, store.Time(cmp.Or(stuck.EndedAt, stuck.Meta.CreatedAt)))
	if !t.over(since.Add(restartTime)) {
		return ""
	}
	return fmt.Sprintf("a task is stuck in the state %s: %s", display.Word(stuck.Status.State), cmp.Or(stuck.Status.Err, stuck.Status.Message))
}

// judgeSettled decides the outcome once all services run well. They may owe that to somebody else's change.
func (t *trial) judgeSettled() finding {
	var stopped, overwritten []string
	for _, s := range t.services {
		if why := t.whyWithoutNodes(s); why != "" {
			stopped = append(stopped, s.says(why+"; "+t.howToSwitchOff()))
		} else if t.isOverwritten(s) {
			overwritten = append(overwritten, s.says("another update has replaced its spec before its tasks had stayed up"))
		}
	}
	failure := strings.Join(slices.Concat(stopped, overwritten), "; ")
	return finding{succeeded: failure == "", repaired: failure != "" && len(stopped) == 0, failure: failure}
}

// whyWithoutNodes returns the reason of the verdict if the release has changed the placement of a global service that ran, so that it needs
// no task any more. Otherwise it returns "".
func (t *trial) whyWithoutNodes(s *subject) string {
	isOwn := func(revision uint64) bool {
		return t.release.RollbackOf == 0 && (revision == t.release.Meta.CreatedVersion.Index || slices.Contains(t.inherited, revision))
	}
	if s.verdict.Cause == api.Verdict_NO_NODE && isOwn(cmp.Or(s.verdict.Since, s.Meta.SpecVersion.Index)) {
		return s.verdict.Reason
	}

	// A later update has stopped no task, so only the record of the release's version has the failure.
	hasNoNode := s.Spec.GetGlobal() != nil && s.count.Wanted == 0
	for _, r := range s.VersionRecords {
		if hasNoNode && r.Outcome == api.VersionRecord_FAILED && isOwn(r.Revision) {
			return r.Reason
		}
	}
	return ""
}

// howToSwitchOff says how to leave a global service without a node on purpose. Only the release that changes the placement fails.
func (t *trial) howToSwitchOff() string {
	if t.release.Atomic {
		return "to switch it off on purpose, first set these constraints with ctl service update"
	}
	return "to switch it off on purpose, deploy the same file again"
}

func (s *subject) says(why string) string {
	return fmt.Sprintf("service %s: %s", s.Spec.Annotations.Name, why)
}

// isUndone reports whether the service was rolled back since the deployment, or its update was paused: retry lets paused ones begin anew.
func (t *trial) isUndone(s *subject) bool {
	if servicespec.IsJob(&s.Spec) { // a job has no update status
		isLaterRollback := func(r *api.VersionRecord) bool { return r.Rollback && r.Revision > t.release.Meta.CreatedVersion.Index }
		return slices.ContainsFunc(s.VersionRecords, isLaterRollback)
	}
	return progress.IsPaused(s.UpdateStatus) ||
		progress.IsRollback(s.UpdateStatus) && s.Meta.SpecVersion.Index > t.release.Meta.CreatedVersion.Index
}

// undone returns why a service was rolled back, or its update paused: what the last failed task said, or else the controllers.
func (t *trial) undone(s *subject) string {
	cause := t.cause(s)
	switch {
	case cause == "" && s.PreviousSpecAborted && !progress.IsPaused(s.UpdateStatus):
		return verdict.CanariesAborted
	case cause == "" && s.UpdateStatus != nil:
		return s.UpdateStatus.Message
	case progress.IsPaused(s.UpdateStatus):
		return "its update was paused" + cause
	}
	return "it was rolled back" + cause
}

// stuck returns a task that will never run, unless the controllers replace it at once: it has ended and its restart policy does not allow
// another one, or no engine can run it.
func (s *subject) stuck(nodes map[string]*api.Node) *api.Task {
	for _, one := range s.tasks {
		if progress.IsStuck(s.Service, one, nodes) {
			return one
		}
	}
	return nil
}

// isSettled reports whether a service whose tasks are as wanted has converged, and the controllers have ended its update.
func (t *trial) isSettled(s *subject) bool {
	if progress.WantsNoTasks(s.Service) || servicespec.IsJob(&s.Spec) {
		return t.over(t.begins.Add(progress.Stay(s.Service, s.count)))
	}

	// A service that the release has not changed gets the time to suffer from the others.
	hasHadTime := t.over(t.begins.Add(progress.Monitor(s.Service)))
	return hasHadTime && s.verdict.Converged && servicestate.OfRollout(s.Service).Level() != servicestate.InProgress
}

// giveUp returns why services that do not run yet never will, or nothing if they still may. A service may need others of the stack, and
// fail until these run.
func (t *trial) giveUp(late []*subject) (failures []string) {
	others, last := t.begins, t.begins // when something came up last: of the services that run as wanted, and of all
	for _, s := range t.services {
		last = latest(last, s.up)
		if !slices.Contains(late, s) {
			others = latest(others, s.up)
		}
	}
	mayStillHelp := false
	for _, s := range late {
		switch {
		case s.keepsExiting(others):
			failures = append(failures, s.says("its tasks keep exiting"+t.cause(s)))
		case !s.waitsFor(late): // otherwise it comes up only after one of the others
			mayStillHelp = true
		}
	}
	if len(failures) > 0 && !mayStillHelp {
		return failures
	}
	failures = nil
	for _, s := range late {
		if servicespec.IsJob(&s.Spec) && slices.ContainsFunc(s.tasks, t.isUp) { // that may take any time, and others may wait for it
			return nil
		}
	}
	for _, s := range late {
		deadline := s.deadline()
		if deadline > 0 && t.over(latest(last, store.Time(store.SpecAt(&s.Meta))).Add(deadline)) {
			why := progress.Reasons(s.Service, s.tasks, t.nodes)
			why = slices.Insert(why, 0, fmt.Sprintf("%v are running, with no progress for %v", s.count, deadline))
			failures = append(failures, s.says(display.OneLine(why)))
		}
	}
	return failures
}

// waitsFor reports whether a service cannot go on because it depends on one of some others.
func (s *subject) waitsFor(others []*subject) bool {
	return slices.ContainsFunc(others, func(other *subject) bool { return progress.WaitsFor(s.Service, s.tasks, other.Service) })
}

func (t *trial) isUp(one *api.Task) bool { return task.Up(one, t.nodes[one.NodeID]) }

// keepsExiting reports whether too many of the tasks that began after a time have exited. That does not matter while the restart policy
// limits their number.
func (s *subject) keepsExiting(after time.Time) bool {
	beganAfter := func(one *api.Task) bool { return !store.Time(one.Meta.CreatedAt).Before(after) }
	return s.Spec.Task.Restart.GetMaxAttempts() == 0 && verdict.KeepsExiting(s.Service, s.tasks, beganAfter)
}

// deadline returns how long nothing may come up, or 0 if that does not matter. For an update, the controllers see to it themselves.
func (s *subject) deadline() time.Duration {
	if s.UpdateStatus.GetState() == api.UpdateStatus_UPDATING && s.Spec.Update.GetFailureAction() != api.UpdateConfig_CONTINUE {
		return 0
	}
	if d, err := types.DurationFromProto(s.Spec.Update.GetProgressDeadline()); err == nil {
		return d
	}
	return defaultDeadline
}

// cause returns what was reported about the last task that has failed since the deployment, after a colon.
func (t *trial) cause(s *subject) string {
	// While an update waits, tasks are restarted with the earlier spec. After a rollback, the release's tasks are the ones with another spec.
	state := s.UpdateStatus.GetState()
	isUpdating := state == api.UpdateStatus_UPDATING || state == api.UpdateStatus_PAUSED
	var last *api.Task
	for _, one := range s.tasks {
		if isUpdating && !progress.HasPresentSpec(s.Service, one) {
			continue
		}
		if task.Exited(one) && one.Status.Err != "" && one.Meta.CreatedVersion.Index > t.release.Meta.CreatedVersion.Index &&
			one.Meta.Version.Index > last.GetMeta().Version.Index {
			last = one
		}
	}
	if last == nil {
		return ""
	}
	return ": " + last.Status.Err
}
