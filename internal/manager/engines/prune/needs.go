package prune

import (
	"slices"
	"strings"

	"github.com/distribution/reference"

	"holdfast/api"
	"holdfast/internal/manager/handlers/stackapi"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// needs has the images that the cluster may ask an engine for. It is the same for all nodes, since a task can move to any of them.
type needs struct {
	written map[string]bool // the references as they are stored
	keys    map[string]bool // see keysOf
	// idPrefixes has the references that an engine may take for the beginning of an ID.
	idPrefixes []string
}

// needsSince returns what the objects need that have changed after a revision, or all objects for 0. It may return more than that.
func needsSince(tx store.ReadTx, revision uint64) (*needs, error) {
	n := &needs{written: map[string]bool{}, keys: map[string]bool{}}
	for _, s := range changed(tx, store.Services, revision) {
		n.addTask(&s.Spec.Task)
		n.addTask(s.RolledOut.GetTask())
		if s.PreviousSpec != nil {
			n.addTask(&s.PreviousSpec.Task)
		}
	}

	// The versions include those of removed services that can still be restored.
	log, _ := store.LogOf(tx) // every view has one
	for c := range log.SpecChanges(store.Services.AnyTable, "") {
		if c.Revision <= revision {
			continue
		}
		if s, ok := c.Version().Object.(*api.Service); ok {
			n.addTask(&s.Spec.Task)
		}
	}

	for _, r := range changed(tx, store.Releases, revision) {
		specs, err := stackapi.SpecsOf(r)
		if err != nil {
			return nil, err
		}
		for _, spec := range specs {
			n.addTask(&spec.Task)
		}
	}

	// A task may outlive its version. A relay runs in the image of a volume's record, if its node has no task.
	for _, t := range changed(tx, store.Tasks, revision) {
		n.addTask(&t.Spec)
	}
	for _, v := range changed(tx, store.LocalVolumes, revision) {
		n.add(v.Image)
	}
	return n, nil
}

// changed returns the objects that have changed after a revision. It returns all for 0, and if the change log is too short.
func changed[T kinds.Typed[T]](tx store.ReadTx, table *store.Table[T], revision uint64) (found []T) {
	ids, isKnown := table.ChangedSince(tx, revision)
	if revision == 0 || !isKnown {
		found, _ = table.FindAll(tx, store.All()) // that needs no index
		return found
	}

	for _, id := range ids {
		if table.Version(tx, id) != 0 {
			found = append(found, table.Get(tx, id))
		}
	}
	return found
}

// addTask adds the image of a spec, which may be nil.
func (n *needs) addTask(spec *api.TaskSpec) { n.add(spec.GetContainer().GetImage()) }

func (n *needs) add(ref string) {
	if ref == "" || n.written[ref] {
		return
	}
	n.written[ref] = true

	for _, key := range keysOf(ref) {
		n.keys[key] = true
	}
	if hex := strings.TrimPrefix(ref, idPrefix); hex != "" && strings.Trim(hex, "0123456789abcdef") == "" {
		n.idPrefixes = append(n.idPrefixes, idPrefix+hex)
	}
}

// has reports whether a reference can mean an image.
func (n *needs) has(i *image) bool {
	keys := []string{i.ID} // in containerd's store, that is the digest
	for _, name := range i.names() {
		keys = append(keys, keysOf(name)...)
	}
	return slices.ContainsFunc(keys, func(key string) bool { return n.keys[key] }) ||
		slices.ContainsFunc(n.idPrefixes, func(prefix string) bool { return strings.HasPrefix(i.ID, prefix) })
}

// keysOf returns the full form of a reference's tag, and its digest, as far as it has them. Two references may mean the same image if they
// share a key. An engine ignores a tag beside a digest, but ctl shows that tag as the service's image, so it is spared too.
func keysOf(ref string) (keys []string) {
	named, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return []string{ref}
	}

	if tagged, ok := reference.TagNameOnly(named).(reference.Tagged); ok {
		keys = append(keys, named.Name()+":"+tagged.Tag())
	}
	if digested, ok := named.(reference.Digested); ok {
		keys = append(keys, digested.Digest().String())
	}
	return keys
}
