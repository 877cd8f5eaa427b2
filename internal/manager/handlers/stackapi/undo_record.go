package stackapi

import (
	"maps"
	"slices"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/manager/state/store"
)

// undoRoom is the room that a record leaves in its release and in its transaction, for homes and for what the store adds. A release does
// without its record instead, so that the record does not limit the size of a stack.
const undoRoom = 256 << 10

// newUndo returns the record for the release that a deployment is about to write in the place of another, or nil.
func (d *deployment) newUndo(p *plan, r, replaced *api.Release) (*api.ReleaseUndo, error) {
	if replaced == nil || d.lineage.isExact || (p.recorded && p.step == nil) {
		return nil, nil
	}
	s := p.step
	if s == nil {
		deploys := func(name string) bool { return d.takesBack == nil && p.services.paths[name] != "" }
		s = stepBetween(d.lineage.log, d.was, takeSnapshot(d.tx, d.stack), d.tx.Now(), deploys)
	}
	u := d.lineage.newRecord(r, replaced, s)
	if u == nil {
		return nil, nil
	}
	encoded, err := u.changes.Marshal()
	if err != nil {
		return nil, err
	}
	compressed, err := compress(encoded)
	return &api.ReleaseUndo{ReturnsTo: u.returnsTo, OnlyScales: u.onlyScales, DataIDs: dataIn(u.changes), Changes: compressed}, err
}

// hasRoomFor reports whether a record fits into a release that is otherwise complete.
func (d *deployment) hasRoomFor(r *api.Release, record *api.ReleaseUndo) bool {
	size := r.Size() + record.Size() + undoRoom
	return size <= store.MaxObjectBytes && d.bytes+size <= store.MaxTransactionBytes
}

// dataIn returns the IDs of the secrets and configs that a rollback would bring back.
func dataIn(c *api.ReleaseChanges) []string {
	ids := map[string]bool{}
	for _, spec := range c.Before.Services {
		for _, r := range references(spec) {
			if r.noun != store.Networks.Noun() {
				ids[*r.id] = true
			}
		}
	}
	for _, names := range [][2]map[string]string{{c.Before.Secrets, c.After.Secrets}, {c.Before.Configs, c.After.Configs}} {
		for name, id := range names[0] {
			if names[1][name] != id {
				ids[id] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

// decodeUndo returns a stored record, or nil if there is none that can be read.
func decodeUndo(stored *api.ReleaseUndo) *undoRecord {
	if stored == nil {
		return nil
	}
	u := &undoRecord{returnsTo: stored.ReturnsTo, onlyScales: stored.OnlyScales, changes: &api.ReleaseChanges{}}
	encoded, err := decompress(stored.Changes)
	if err != nil || u.changes.Unmarshal(encoded) != nil {
		return nil
	}
	return u
}

// replicasInFile returns the number of replicas that a service has in the last file that names it, up to a release. It is 1 if there is
// no such file.
func (rs releases) replicasInFile(service string, upTo uint64) uint64 {
	for _, r := range slices.Backward(rs) {
		if r.Number > upTo || r.Recorded {
			continue
		}
		if request, err := deployedRequest(r); err == nil && serviceIn(request, service) != nil {
			return serviceIn(request, service).GetReplicated().GetReplicas()
		}
	}
	return 1
}

// serviceIn returns the spec with a name from a request, or nil.
func serviceIn(r *holdfast.DeployRequest, name string) *api.ServiceSpec {
	for i := range r.Services {
		if strings.EqualFold(r.Services[i].Annotations.Name, name) {
			return &r.Services[i]
		}
	}
	return nil
}
