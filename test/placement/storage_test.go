package placement

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/orchestrator/volumes"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/orchestration/task"
	"holdfast/manager/state/store"
)

// storage is a CSI driver, with the volumes that the engines have mounted. It checks no order: the managers must keep to the rules.
type storage struct {
	*world
	attached map[string][]string // the machines, by the name of each volume that exists
	mounted  map[mountPoint]mountState
	calls    []func()                 // that a leader has begun, which may no longer lead
	reports  []*holdfast.VolumeReport // that have not arrived

	attaches bool            // otherwise any machine can mount a volume, as with NFS
	full     string          // a machine that has no room for another disk, or ""
	tampered map[string]bool // the volumes whose stored attachments may be untrue through no fault of the managers
	backup   store.ReadTx    // may be nil
	unknown  []stray
}

type mountPoint struct{ volume, machine string }

type mountState int

const (
	unmounted mountState = iota
	working
	abandoned // its engine has left the swarm
	stale     // its disk was detached, so it does not show the volume's content any more
)

func machineOf(e *engine) string { return e.machine }

// termStore is the store of a leader that hears of no more changes once another one leads.
type termStore struct {
	*leadership
	last store.ReadTx
}

func (s *termStore) Root() store.ReadTx {
	if s.leader == s.leadership || s.last == nil {
		s.last = s.leadership.Root()
	}
	return s.last
}

// controller returns the volume controller of a term.
func (s *storage) controller(l *leadership) *job {
	j := &job{all: true, seen: l.Root().Revision()}
	j.task = &volumes.Controller{
		Store: &termStore{leadership: l}, Driver: s, Clock: s.clock, Logger: slog.New(slog.DiscardHandler),
		Confirm: func(context.Context) error {
			if s.leader != l {
				return errkind.New(errkind.NoLeader, "there is another leader")
			}
			l.behind = 0
			return nil
		},
		ConnectedFor: l.reports.ConnectedFor,
		Go: func(call func()) {
			s.calls = append(s.calls, func() {
				call()
				j.signalled = true
			})
		},
	}
	return j
}

// answer makes one of the calls that have begun.
func (s *storage) answer() {
	if len(s.calls) > 0 {
		at := s.pick(len(s.calls))
		call := s.calls[at]
		s.calls = slices.Delete(s.calls, at, at+1)
		call()
	}
}

// do makes a call take effect, unless it fails before. Its reply may get lost, and the leader may change before it stores the reply.
func (s *storage) do(what string, effect func()) error {
	trouble := 0
	if !s.calm {
		trouble = s.pick(8)
	}
	if trouble == 5 {
		s.tracef("the driver fails to %s", what)
		return errors.New("the driver has failed")
	}
	if trouble == 4 { // the call takes a while
		s.troubleOrUse()
		s.leader.work()
	}
	s.tracef("the driver does %s", what)
	effect()
	switch trouble {
	case 6:
		return errors.New("the reply was lost")
	case 7:
		s.elect()
	}
	return nil
}

func (s *storage) Create(_ context.Context, v *api.Volume, _ map[string]string) (*api.VolumeInfo, error) {
	name := v.Spec.Annotations.Name
	return &api.VolumeInfo{VolumeID: name}, s.do("create "+name, func() { s.attached[name] = slices.Clone(s.attached[name]) })
}

func (s *storage) Delete(_ context.Context, v *api.Volume, _ map[string]string) error {
	name := v.VolumeInfo.VolumeID
	return s.do("delete "+name, func() {
		if len(s.attached[name]) > 0 {
			s.fail("a volume is detached before it is deleted: %s is attached to %v", name, s.attached[name])
		}
		delete(s.attached, name)
	})
}

func (s *storage) Attach(_ context.Context, v *api.Volume, machine string, _ map[string]string) (map[string]string, error) {
	name := v.VolumeInfo.VolumeID
	switch others := slices.DeleteFunc(slices.Clone(s.attached[name]), func(m string) bool { return m == machine }); {
	case !s.attaches:
		return nil, nil
	case machine == s.full && !slices.Contains(s.attached[name], machine):
		return nil, status.Error(codes.ResourceExhausted, "there is no room for another disk")
	case s.tampered[name] && task.IsSingleNode(v) && len(others) > 0:
		return nil, status.Error(codes.FailedPrecondition, "the disk is attached elsewhere")
	}
	return nil, s.do("attach "+name+" to "+machine, func() {
		if !slices.Contains(s.attached[name], machine) {
			s.attached[name] = append(s.attached[name], machine)
		}
		if task.IsSingleNode(v) && len(s.attached[name]) > 1 {
			s.fail("a single-node volume is never attached to two nodes: %s is attached to %v", name, s.attached[name])
		}
	})
}

func (s *storage) Detach(_ context.Context, v *api.Volume, machine string, _ map[string]string) error {
	name := v.VolumeInfo.VolumeID
	return s.do("detach "+name+" from "+machine, func() {
		isInCluster := slices.ContainsFunc(s.engines, func(e *engine) bool { return machineOf(e) == machine })
		at := mountPoint{name, machine}
		if s.mounted[at] == working && isInCluster {
			s.fail("a volume is unmounted before it is detached: %s is mounted on %s", name, machine)
		}
		if s.mounted[at] != unmounted && s.attaches {
			s.mounted[at] = stale
		}
		s.attached[name] = slices.DeleteFunc(s.attached[name], func(other string) bool { return other == machine })
	})
}

// tell lets an engine mount and unmount its volumes, as dispatcher.Server does.
func (s *storage) tell(e *engine) {
	for o := range store.Volumes.After(s.store.Root(), "") {
		v, _ := o.(*api.Volume)
		own, at := clustervolume.StatusOn(v, e.id), mountPoint{v.Spec.Annotations.Name, machineOf(e)}
		switch own.GetState() {
		case api.VolumePublishStatus_PUBLISHED:
			canMount := !s.attaches || slices.Contains(s.attached[at.volume], at.machine)
			switch {
			case clustervolume.IsRestored(own):
			case !canMount && !s.tampered[at.volume]:
				s.fail("only an attached volume is mounted: %v", at)
			case canMount && s.mounted[at] != stale: // a driver takes any mount for a good one
				s.mounted[at] = working
			}
		case api.VolumePublishStatus_PENDING_NODE_UNPUBLISH:
			if users := s.usersOn(e, v.ID); len(users) > 0 {
				s.fail("a volume is not unmounted while it is used: %v, by %s", at, describe(users[0]))
			}
			delete(s.mounted, at)
			s.reports = append(s.reports, &holdfast.VolumeReport{VolumeID: v.ID, NodeID: e.id, Revision: own.Revision})
		default:
		}
	}
}

// deliverReport brings one report to the leader. It may come again much later.
func (s *storage) deliverReport() {
	if len(s.reports) == 0 {
		return
	}
	at := s.pick(len(s.reports))
	r := s.reports[at]
	if s.calm || s.pick(3) < 2 {
		s.reports = slices.Delete(s.reports, at, at+1)
	}
	if _, err := s.leader.reports.Report(context.Background(), &holdfast.WorkersReport{Volumes: []*holdfast.VolumeReport{r}}); err != nil {
		s.reports = append(s.reports, r)
	}
}

// usersOn returns the tasks whose containers use a volume on an engine.
func (s *storage) usersOn(e *engine, volumeID string) (all []*api.Task) {
	containers := slices.Collect(maps.Values(e.containers))
	for _, c := range s.unknown {
		if c.engine == e && s.now.Before(c.stopsAt) {
			containers = append(containers, c.container)
		}
	}
	for _, c := range containers {
		uses := slices.ContainsFunc(c.task.Volumes, func(a *api.VolumeAttachment) bool { return a.ID == volumeID })
		if uses && c.state == api.TaskState_RUNNING && !c.dead {
			all = append(all, c.task)
		}
	}
	return all
}

// hasMounts reports whether an engine believes that it has mounted the volumes of a task.
func (s *storage) hasMounts(e *engine, t *api.Task) bool {
	return !slices.ContainsFunc(t.Volumes, func(a *api.VolumeAttachment) bool {
		state := s.mounted[mountPoint{store.Volumes.Get(s.store.Root(), a.ID).GetSpec().Annotations.Name, machineOf(e)}]
		return state == unmounted || state == abandoned
	})
}

// checkStart checks that a container which starts has its volumes, and shares them only as they allow.
func (s *storage) checkStart(e *engine, t *api.Task) {
	if len(t.Volumes) != len(task.ClusterMounts(&t.Spec)) {
		s.fail("a task gets a volume for each mount: %s", describe(t))
	}
	for _, a := range t.Volumes {
		v := store.Volumes.Get(s.store.Root(), a.ID)
		if v == nil || s.mounted[mountPoint{v.Spec.Annotations.Name, machineOf(e)}] != working {
			s.fail("a task starts only with the content of its volumes: %s", describe(t))
		}
		users, writers := 0, 0
		for _, other := range s.engines {
			for _, user := range s.usersOn(other, a.ID) {
				if other != e && task.IsSingleNode(v) {
					s.fail("a single-node volume never has writers on two nodes: %s\nstarts beside %s", describe(t), describe(user))
				}
				if users++; user.ServiceAnnotations.Name != "reader" {
					writers++
				}
			}
		}
		sharing := v.Spec.AccessMode.Sharing
		if sharing == api.VolumeAccessMode_NONE && users > 1 || sharing == api.VolumeAccessMode_ONE_WRITER && writers > 1 {
			s.fail("a volume is shared only as it allows: %s has %d users, and %d writers", v.Spec.Annotations.Name, users, writers)
		}
	}
}
