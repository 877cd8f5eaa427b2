package takeover

import (
	"cmp"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/orchestration/constraint"
	"holdfast/internal/model/orchestration/task"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// converted is a swarm as a cluster of Holdfast's.
type converted struct {
	*store.MemoryStore
	cluster     *api.Cluster
	incarnation uint64
}

// convert turns a follower's state into that of a cluster with the swarm's ID. members are the swarm's managers, and follower is the node
// that the swarm has for the follower, if any. isLive is false for a backup, whose nodes may have connected long ago.
func convert(
	followed *store.MemoryStore, swarmID string, members []*api.Node, follower string, now time.Time, isLive bool,
) (c converted, err error) {
	tx := followed.Root()
	var objects []state.Object
	var tasks []*api.Task
	last := followed.Followed() // the index of the swarm's last change
	for _, t := range store.Tables() {
		for o := range t.After(tx, "") {
			o = t.Describe().Copy(o)
			last = max(last, o.GetMeta().SwarmVersion.GetIndex())
			switch o := o.(type) {
			case *api.Cluster, *api.Swarm:
				continue
			case *api.Node:
				if o.ID == follower {
					continue
				}
				convertNode(o, members)
				o.Status.Awaited = isLive && o.Status.State == api.NodeStatus_READY && o.Spec.Availability != api.NodeSpec_DRAIN
			case *api.Service:
				convertJob(o)
			case *api.Task:
				tasks = append(tasks, convertTask(o, store.Services.Get(tx, o.ServiceID)))
			}
			objects = append(objects, o)
		}
	}
	c.cluster = convertCluster(store.Swarms.Get(tx, swarmID), follower, now)
	c.cluster.TakeOver = &api.TakeOver{Index: last}
	objects = append(objects, c.cluster)

	// The controllers order the tasks of a slot by the revision of their creation, which an import of many at once has lost.
	slices.SortFunc(tasks, func(a, b *api.Task) int { return store.Time(a.Meta.CreatedAt).Compare(store.Time(b.Meta.CreatedAt)) })
	for i, t := range tasks {
		t.Meta.CreatedVersion.Index = uint64(i) + 1 //nolint:gosec // not negative
	}
	// All objects get a version above the swarm's, so that an update which is based on one of those is refused.
	c.incarnation = store.NextIncarnation(now, max(last, tx.Revision())+1)
	version := api.Version{Index: c.incarnation - 1}
	for _, o := range objects {
		if m := o.GetMeta(); m.SwarmVersion != nil {
			m.Version, m.SpecVersion, m.SwarmVersion = version, version, nil
			o.SetMeta(m)
		}
	}
	c.MemoryStore, err = followed.Reseed(swarmID, version.Index, now, objects)
	return c, err
}

func convertCluster(swarm *api.Swarm, follower string, now time.Time) *api.Cluster {
	c := swarm.Cluster.Copy()
	c.Meta, c.Format, c.Spec.Controllers, c.NetworkKeysAt = swarm.Meta, store.Format, true, store.Timestamp(now)
	c.Spec.CAConfig.SigningCACert, c.Spec.CAConfig.SigningCAKey = nil, nil // they are the root's by now
	c.Spec.CAConfig.ExternalCAs = nil                                      // the cluster has the key, so it signs by itself
	if follower != "" {
		if c.BlacklistedCertificates == nil {
			c.BlacklistedCertificates = map[string]*api.BlacklistedCertificate{}
		}
		c.BlacklistedCertificates[follower] = &api.BlacklistedCertificate{Expiry: store.Timestamp(now.Add(certificates.LongestCertExpiry(c)))}
	}
	return c
}

// convertNode makes a manager a manager engine. Any other node with a manager's certificate is marked as an engine, too: else that would
// pass for a managerd's.
func convertNode(n *api.Node, members []*api.Node) {
	n.ManagerStatus, n.Role = nil, n.Spec.DesiredRole
	n.Status.Since = n.Meta.UpdatedAt    // the swarm does not record when the state has changed
	n.ConstraintRole = constraint.Worker // as in the swarm, only its role makes a node a manager
	i := slices.IndexFunc(members, func(m *api.Node) bool { return m.ID == n.ID })
	if i < 0 && n.Role != api.NodeRole_MANAGER && n.Certificate.Role != api.NodeRole_MANAGER {
		return
	}
	n.ManagerEngine = (&api.ManagerEngine{})
	if i >= 0 {
		n.Role, n.Spec.DesiredRole = api.NodeRole_MANAGER, api.NodeRole_MANAGER
		n.ManagerEngine.RaftID, n.ManagerEngine.Addr = members[i].ManagerStatus.RaftID, members[i].ManagerStatus.Addr
	}
	rules.KeepCertificate(n, n.Certificate) //nolint:errcheck,gosec // the swarm has none for its first manager
}

// convertJob gives a job a run that goes on. The controllers end it if its tasks have ended.
func convertJob(s *api.Service) {
	if servicespec.IsJob(&s.Spec) {
		s.JobStatus = cmp.Or(s.JobStatus, &api.JobStatus{})
		s.JobStatus.JobIteration = cmp.Or(s.JobStatus.JobIteration, &api.Version{})
		s.JobRuns = []*api.JobRun{{Iteration: s.JobStatus.JobIteration, StartedAt: cmp.Or(s.JobStatus.LastExecution, s.Meta.CreatedAt)}}
	}
}

func convertTask(t *api.Task, s *api.Service) *api.Task {
	if s != nil && s.Spec.GetReplicatedJob() != nil {
		t.Slot++ // SwarmKit counts those of jobs from 0
	}
	if task.Running(t) {
		t.RunningAt = cmp.Or(t.Status.AppliedAt, t.Status.Timestamp)
	}
	return t
}
