package copies

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"holdfast/api"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/localdata"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/internal/model/orchestration/servicelabel"
	"holdfast/internal/model/orchestration/taskreason"
	"holdfast/manager/state/store"
)

// Finder finds the nodes that have the data of slots. It reads one view, and counts the choices that Note has been told of.
type Finder struct {
	tx      store.ReadTx
	nodes   func(id string) *api.Node
	records map[string][]*api.LocalVolume // by name
	homes   map[string]map[uint64]string  // the IDs of the nodes, by service and slot
	noted   map[string]map[uint64]string  // the same, for the choices that are not stored yet
}

// NewFinder returns a finder for a view. nodes returns the node with an ID, or nil.
func NewFinder(tx store.ReadTx, nodes func(id string) *api.Node) *Finder {
	return &Finder{
		tx: tx, nodes: nodes, records: map[string][]*api.LocalVolume{},
		homes: map[string]map[uint64]string{}, noted: map[string]map[uint64]string{},
	}
}

// Found says where a task has to go. With neither Home nor Doubts, it starts anywhere but on the nodes in Avoid.
type Found struct {
	Home   *api.SlotHome
	Doubts []string                    // the names of the nodes among which a user has to choose
	Avoid  map[string]*api.NodeRefusal // by the ID of the node
}

// search is a slot that looks for its data.
type search struct {
	*Finder
	service *api.Service
	writer  api.LocalVolume_Writer
	slot    uint64
	uses    []Use
	allows  func(*api.SlotHome) bool
}

// Find returns where a task of a service has to go. home is that of its slot, whose ID may be empty. allows reports whether the task's
// placement admits a node.
func (f *Finder) Find(s *api.Service, t *api.Task, home *api.SlotHome, allows func(*api.SlotHome) bool) Found {
	q := search{Finder: f, service: s, writer: WriterOf(s, t.Slot), slot: t.Slot, uses: UsesOf(s, t), allows: allows}
	hasHome := home.NodeID != "" && !servicelabel.IsEphemeral(f.nodes(home.NodeID)) && !q.wasLeft(home)
	// A reader adds nothing to its home. So it follows the data, as a backup job must that was placed before its database.
	if hasHome && (q.writes() || len(q.uses) == 0) && !q.hasOtherVolumesAt(home) {
		if elsewhere := q.copiesMissingAt(home); len(elsewhere) > 0 {
			return Found{Doubts: append(nodeNames(elsewhere), localdata.NodeName(home))}
		}
		return Found{Home: home}
	}

	candidates := q.candidates()
	if hasHome && slices.ContainsFunc(candidates, func(v *api.LocalVolume) bool { return v.NodeID == home.NodeID }) {
		return Found{Home: home}
	}

	choose := q.chooseForOneOfMany
	if progress.WantedSlots(s) <= 1 {
		choose = q.chooseForOnlySlot
	}
	switch chosen := choose(candidates); {
	case len(chosen) == 1:
		return Found{Home: homeAt(chosen[0])}
	case len(chosen) > 1:
		return Found{Doubts: nodeNames(chosen)}
	case hasHome:
		return Found{Home: home}
	}
	return Found{Avoid: q.nodesToAvoid()}
}

// Unfinished returns why a task must not be assigned to a node that has an incomplete copy of its data, or "". Already when an engine
// prepares a container, it copies files of the image into a volume that is empty.
func (f *Finder) Unfinished(s *api.Service, t *api.Task, nodeID string) string {
	for _, u := range UsesOf(s, t) {
		if v := Get(f.tx, nodeID, u.Name); v.GetIncomplete() {
			return Obstacle(v, u.Writes)
		}
	}
	return ""
}

// Note counts a node as the home of a task's slot, and as having its volumes.
func (f *Finder) Note(s *api.Service, t *api.Task, home *api.SlotHome) {
	// Most slots never ask for the homes of the others, so the tasks of the service are not read here.
	switch {
	case f.homes[s.ID] != nil:
		f.homes[s.ID][t.Slot] = home.NodeID
	case f.noted[s.ID] != nil:
		f.noted[s.ID][t.Slot] = home.NodeID
	case t.SlotState.GetHome() != home.NodeID:
		f.noted[s.ID] = map[uint64]string{t.Slot: home.NodeID}
	}

	if !AreRecorded(f.tx) || servicelabel.IsEphemeral(f.nodes(home.NodeID)) {
		return
	}

	for _, u := range UsesOf(s, t) {
		if stored := Get(f.tx, home.NodeID, u.Name); stored != nil && (!u.Writes || len(stored.Writers) > 0) {
			continue
		}
		v := newRecord(home, u.Name)
		if u.Writes {
			AddWriter(v, WriterOf(s, t.Slot))
		}
		f.records[u.Name] = append(f.named(u.Name), v)
	}
}

func (f *Finder) named(name string) []*api.LocalVolume {
	if _, isKnown := f.records[name]; !isKnown {
		f.records[name] = Named(f.tx, name)
	}
	return f.records[name]
}

func (f *Finder) homesOf(s *api.Service) map[uint64]string {
	if f.homes[s.ID] == nil {
		f.homes[s.ID] = map[uint64]string{}
		tasks, _ := store.Tasks.FindAll(f.tx, store.ByServiceID(s.ID)) // the table has this index
		for _, home := range localdata.Homes(s, tasks) {
			f.homes[s.ID][home.Slot] = home.NodeID
		}
		maps.Copy(f.homes[s.ID], f.noted[s.ID])
	}
	return f.homes[s.ID]
}

func (q search) writes() bool {
	return slices.ContainsFunc(q.uses, func(u Use) bool { return u.Writes })
}

// wasLeft reports whether a home has only earlier copies. The slot was vacant or removed when its data moved on.
func (q search) wasLeft(home *api.SlotHome) (wasLeft bool) {
	for _, u := range q.uses {
		v := Get(q.tx, home.NodeID, u.Name)
		if v != nil && !v.Earlier {
			return false
		}
		wasLeft = wasLeft || v != nil
	}
	return wasLeft
}

// hasOtherVolumesAt reports whether the slot has written only other volumes at its home than it mounts now. Its data may then be elsewhere.
func (q search) hasOtherVolumesAt(home *api.SlotHome) bool {
	if len(q.uses) == 0 || slices.ContainsFunc(q.uses, func(u Use) bool { return Get(q.tx, home.NodeID, u.Name) != nil }) {
		return false
	}
	return slices.ContainsFunc(On(q.tx, home.NodeID), func(v *api.LocalVolume) bool { return HasWriter(v, q.writer) })
}

// copiesMissingAt returns the copies on other nodes that the slot may be meant to use, of volumes of which its home has no current copy. It
// has written them, and has moved while it did not mount them. Or it is the only slot, and an update has given it another service's volume.
func (q search) copiesMissingAt(home *api.SlotHome) (missing []*api.LocalVolume) {
	isOnlySlot := progress.WantedSlots(q.service) <= 1
	for _, u := range q.uses {
		if v := Get(q.tx, home.NodeID, u.Name); v != nil && !v.Earlier {
			continue
		}
		for _, v := range q.named(u.Name) {
			isAttractive := isOnlySlot && len(v.Writers) > 0 && q.allows(homeAt(v))
			if !v.Earlier && v.NodeID != home.NodeID && (HasWriter(v, q.writer) || isAttractive) {
				missing = append(missing, v)
			}
		}
	}
	return missing
}

// candidates returns the copies that attract the slot. One that only readers have had counts only if the volume has no other.
func (q search) candidates() (all []*api.LocalVolume) {
	isWritten := func(v *api.LocalVolume) bool { return len(v.Writers) > 0 }
	for _, u := range q.uses {
		current := slices.DeleteFunc(slices.Clone(q.named(u.Name)), func(v *api.LocalVolume) bool {
			return v.Earlier || servicelabel.IsEphemeral(q.nodes(v.NodeID))
		})
		// An incomplete copy is worth waiting for only if there is no other.
		if slices.ContainsFunc(current, func(v *api.LocalVolume) bool { return !v.Incomplete }) {
			current = slices.DeleteFunc(current, (*api.LocalVolume).GetIncomplete)
		}
		if slices.ContainsFunc(current, isWritten) {
			current = slices.DeleteFunc(current, func(v *api.LocalVolume) bool { return !isWritten(v) })
		}
		all = append(all, current...)
	}
	return all
}

// chooseForOnlySlot returns one copy for each node that the slot could go to. It must not guess among several.
func (q search) chooseForOnlySlot(candidates []*api.LocalVolume) []*api.LocalVolume {
	chosen := slices.DeleteFunc(slices.Clone(candidates), func(v *api.LocalVolume) bool { return !q.allows(homeAt(v)) })
	if len(chosen) == 0 {
		// A writer that is pinned away from the copies of other services gets its own. Two databases may both call their volume "data".
		chosen = slices.DeleteFunc(candidates, func(v *api.LocalVolume) bool {
			return q.writes() && !slices.ContainsFunc(v.Writers, q.sharesDataWith)
		})
	}

	chosen = q.withoutReplicasOfOwn(chosen)
	if whole := onNodesWithAll(chosen); len(whole) > 0 {
		chosen = whole
	}
	slices.SortFunc(chosen, func(a, b *api.LocalVolume) int { return cmp.Compare(a.NodeID, b.NodeID) })
	return slices.CompactFunc(chosen, func(a, b *api.LocalVolume) bool { return a.NodeID == b.NodeID })
}

// withoutReplicasOfOwn drops the copies that exist only because a service with which the slot has shared a copy has more replicas.
func (q search) withoutReplicasOfOwn(all []*api.LocalVolume) []*api.LocalVolume {
	own := slices.DeleteFunc(slices.Clone(all), func(v *api.LocalVolume) bool { return !HasWriter(v, q.writer) })
	return slices.DeleteFunc(all, func(v *api.LocalVolume) bool {
		i := slices.IndexFunc(own, func(mine *api.LocalVolume) bool { return mine.Annotations.Name == v.Annotations.Name })
		isStranger := func(w api.LocalVolume_Writer) bool {
			isReplica := func(of api.LocalVolume_Writer) bool { return of.Service == w.Service && of.Slot != w.Slot }
			return w.Service == q.writer.Service || !slices.ContainsFunc(own[i].Writers, isReplica)
		}
		return i >= 0 && !slices.ContainsFunc(v.Writers, isStranger)
	})
}

// sharesDataWith reports whether a writer means the same data as the slot, wherever that is pinned. That includes a service of the same
// stack without constraints: docker stack deploy creates services one by one, so a sidecar may have got its node before its database.
func (q search) sharesDataWith(w api.LocalVolume_Writer) bool {
	stack := q.service.Spec.Annotations.Labels[kinds.StackLabel]
	if w.Service == q.writer.Service || stack == "" {
		return w.Service == q.writer.Service
	}

	others, _ := store.Services.FindAll(q.tx, store.ByName(w.Service)) // every table has this index
	return slices.ContainsFunc(others, func(other *api.Service) bool {
		return other.Spec.Annotations.Labels[kinds.StackLabel] == stack && len(other.Spec.Task.Placement.GetConstraints()) == 0
	})
}

// onNodesWithAll returns the copies on the nodes that have each of their volumes. A volume for logs, say, may be on every node.
func onNodesWithAll(all []*api.LocalVolume) []*api.LocalVolume {
	names, onNode := map[string]bool{}, map[string]int{}
	for _, v := range all {
		names[v.Annotations.Name] = true
		onNode[v.NodeID]++
	}
	return slices.DeleteFunc(slices.Clone(all), func(v *api.LocalVolume) bool { return onNode[v.NodeID] < len(names) })
}

// chooseForOneOfMany returns at most one copy: the slot's own, or else one that belongs to no other slot of the service.
func (q search) chooseForOneOfMany(candidates []*api.LocalVolume) []*api.LocalVolume {
	own := slices.DeleteFunc(slices.Clone(candidates), func(v *api.LocalVolume) bool { return !HasWriter(v, q.writer) })
	if len(own) > 0 {
		return []*api.LocalVolume{slices.MaxFunc(own, byAge)}
	}

	taken := sync.OnceValue(q.homesOfOthers) // it reads all tasks of the service
	free := slices.DeleteFunc(candidates, func(v *api.LocalVolume) bool {
		isPerSlot := slices.ContainsFunc(q.uses, func(u Use) bool { return u.Name == v.Annotations.Name && u.IsPerSlot })
		return slices.ContainsFunc(v.Writers, q.isOtherSlot) || (!isPerSlot && taken()[v.NodeID]) || !q.allows(homeAt(v))
	})
	if len(free) == 0 {
		return nil
	}
	isReady := func(v *api.LocalVolume) bool { return q.nodes(v.NodeID).GetStatus().State == api.NodeStatus_READY }
	return []*api.LocalVolume{free[max(0, slices.IndexFunc(free, isReady))]}
}

func byAge(a, b *api.LocalVolume) int { return cmp.Compare(a.Meta.Version.Index, b.Meta.Version.Index) }

// isOtherSlot reports whether a writer is another slot of the service, which the service still asks for.
func (q search) isOtherSlot(w api.LocalVolume_Writer) bool {
	return w.Service == q.writer.Service && w.Slot != q.slot && w.Slot != 0 && w.Slot <= progress.WantedSlots(q.service)
}

func (q search) homesOfOthers() map[string]bool {
	taken := map[string]bool{}
	for slot, id := range q.homesOf(q.service) {
		taken[id] = taken[id] || slot != q.slot
	}
	return taken
}

// nodesToAvoid returns where the slot would not start afresh: on a marked copy, or, if it had a copy to itself, on that of another slot.
func (q search) nodesToAvoid() map[string]*api.NodeRefusal {
	avoid := map[string]*api.NodeRefusal{}
	for _, u := range q.uses {
		wasAlone := false
		for _, v := range q.named(u.Name) {
			if v.Incomplete {
				avoid[v.NodeID] = &api.NodeRefusal{Code: taskreason.IncompleteCopy, Argument: u.Name}
			}
			if v.Earlier {
				avoid[v.NodeID] = &api.NodeRefusal{Code: taskreason.EarlierCopy, Argument: u.Name}
				wasAlone = wasAlone || (HasWriter(v, q.writer) && !slices.ContainsFunc(v.Writers, q.isOtherSlot))
			}
		}
		if !wasAlone || u.IsPerSlot {
			continue
		}

		for id, isTaken := range q.homesOfOthers() {
			if isTaken {
				avoid[id] = &api.NodeRefusal{Code: taskreason.OtherSlot, Argument: u.Name}
			}
		}
	}
	return avoid
}

func homeAt(v *api.LocalVolume) *api.SlotHome {
	return &api.SlotHome{NodeID: v.NodeID, Hostname: v.Hostname}
}

func nodeNames(records []*api.LocalVolume) (names []string) {
	for _, v := range records {
		names = append(names, kinds.NodeOfCopy(v))
	}
	slices.Sort(names)
	return slices.Compact(names)
}
