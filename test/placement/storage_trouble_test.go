package placement

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"holdfast/api"
	"holdfast/internal/manager/rules"
	"holdfast/internal/model/clustervolume"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// The events in this file make the stored status of a volume untrue.

// stray is a container that its engine stops because the managers do not know it. Nobody hears when it has ended.
type stray struct {
	*container
	engine *engine
}

func (s *storage) stopUnknown(e *engine, c *container) {
	const defaultGrace = 10 * time.Second
	c.stopsAt = s.now.Add(defaultGrace)
	s.unknown = append(s.unknown, stray{c, e})
}

// isInDoubt reports whether dispatcher.Server would hold a task back.
func (s *storage) isInDoubt(t *api.Task) bool {
	return t.Status.State < api.TaskState_STARTING && slices.ContainsFunc(t.Volumes, func(a *api.VolumeAttachment) bool {
		return len(clustervolume.InDoubt(store.Volumes.Get(s.store.Root(), a.ID), t.NodeID)) > 0
	})
}

// mislead lets one of these events happen.
func (s *storage) mislead() {
	calm := s.calm
	s.calm = true // no other event comes in between
	defer func() { s.calm = calm }()
	switch e, n := s.engines[s.pick(len(s.engines))], s.pick(8); {
	case n < 1:
		s.loseMounts(e, false)
	case n < 2:
		s.loseMounts(e, true)
	case n < 3:
		s.joinAgain(e)
	case s.backup == nil || !sameNodes(s.backup, s.store.Root()): // a restored cluster cannot wait for a driver that it does not know
		s.tracef("a backup is made")
		s.backup = s.store.Root()
	case n > 4:
		s.restore()
	}
}

// loseMounts restarts the plugin of an engine, which ends the mounts that no container has. Somebody may detach their disks, too.
func (s *storage) loseMounts(e *engine, detach bool) {
	s.tracef("the plugin on %s is restarted; its idle disks are detached: %v", e.id, detach)
	for o := range store.Volumes.After(s.store.Root(), "") {
		isPrepared := func(c *container) bool {
			uses := slices.ContainsFunc(c.task.Volumes, func(a *api.VolumeAttachment) bool { return a.ID == o.GetID() })
			return uses && c.state >= api.TaskState_READY && c.state <= api.TaskState_RUNNING
		}
		at := mountPoint{o.Annotated().Name, machineOf(e)}
		if s.mounted[at] != working || len(s.usersOn(e, o.GetID())) > 0 ||
			slices.ContainsFunc(slices.Collect(maps.Values(e.containers)), isPrepared) {
			continue
		}
		delete(s.mounted, at)
		if detach && s.attaches {
			s.attached[at.volume] = slices.DeleteFunc(s.attached[at.volume], func(m string) bool { return m == at.machine })
			s.tampered[at.volume] = true
		}
	}
	e.revision = 0 // dispatcher.Server sends the volumes again before the next task
}

// joinAgain lets an engine leave the swarm, which stops its containers and unmounts nothing. Its node is removed, and it joins again.
func (s *storage) joinAgain(e *engine) {
	for at, state := range s.mounted {
		if at.machine == e.machine && state == working {
			s.mounted[at] = abandoned
		}
	}
	s.engines = slices.DeleteFunc(s.engines, func(other *engine) bool { return other == e })
	s.update(e.id+" leaves, and is removed", func(tx *store.Tx) error {
		_, err := rules.RemoveNode(tx, e.id, true)
		return err
	})
	s.joinAs(e.machine)
}

func sameNodes(a, b store.ReadTx) bool {
	ids := func(tx store.ReadTx) (all []string) {
		for n := range store.Nodes.After(tx, "") {
			all = append(all, n.GetID()+" "+store.Nodes.Name(store.Nodes.Get(tx, n.GetID())))
		}
		return all
	}
	return slices.Equal(ids(a), ids(b))
}

// restore puts the objects of the backup in the place of the present ones. The engines go on with what they have until they reconnect.
func (s *storage) restore() {
	s.calls, s.reports, s.late = nil, nil, nil
	s.update("the backup is restored", func(tx *store.Tx) error {
		return cmp.Or(
			rewind(tx, s.backup, store.Nodes), rewind(tx, s.backup, store.Services), rewind(tx, s.backup, store.Tasks),
			rewind(tx, s.backup, store.Volumes), doubtVolumes(tx),
		)
	})
	s.roots = s.roots[len(s.roots)-1:]
	s.elect()
	for _, spec := range volumeSpecs() {
		s.tampered[spec.Annotations.Name] = true
	}
	for _, e := range s.engines {
		if e.connected = false; s.pick(3) < 2 {
			e.connect()
		}
	}
}

func doubtVolumes(tx *store.Tx) error {
	volumes, err := rules.VolumesAfterRestore(tx)
	for _, v := range volumes {
		if err == nil {
			_, err = store.Volumes.Update(tx, v)
		}
	}
	return err
}

// rewind gives a table the objects that it has in a backup.
func rewind[T kinds.Typed[T]](tx *store.Tx, backup store.ReadTx, table *store.Table[T]) error {
	present, err := table.FindAll(tx, store.All())
	for _, o := range present {
		if err == nil && table.Version(backup, o.GetID()) == 0 {
			_, err = table.Delete(tx, o.GetID())
		}
	}
	saved, _ := table.FindAll(backup, store.All())
	for _, o := range saved {
		write, version := table.Update, table.Version(tx, o.GetID())
		if version == 0 {
			write = table.Create
		}
		o = o.Copy()
		meta := o.GetMeta()
		meta.Version.Index = version
		if o.SetMeta(meta); err == nil {
			_, err = write(tx, o)
		}
	}
	return err
}
