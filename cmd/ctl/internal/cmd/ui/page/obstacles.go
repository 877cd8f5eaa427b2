package page

import (
	"context"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/kinds"
	"holdfast/internal/model/orchestration/servicelabel"
)

// wayBack is a button that returns an object to a version.
type wayBack struct {
	entry     *entry
	kind      *kinds.Kind
	then, now kinds.Object // now is nil if the object was removed
}

// need is an object that must exist, or a name that must be free, for a way back to work.
type need struct {
	kind   holdfast.Kind
	key    string // an ID, or a name in lower case
	isName bool
	unmet  string // what the user reads otherwise
}

// withdrawBlocked replaces the buttons that the managers would refuse by the reason. It only reads: a dry run for each button would take
// the write lock at each refresh.
func withdrawBlocked(ctx context.Context, q *request, ways []wayBack) error {
	var all []need
	for _, w := range ways {
		all = append(all, w.needs(q)...)
	}
	ids, err := existing(ctx, q, all, false)
	if err != nil {
		return err
	}
	names, err := existing(ctx, q, all, true)
	if err != nil {
		return err
	}

	for _, w := range ways {
		for _, n := range w.needs(q) {
			isTaken := n.isName && names[objectKey{n.kind, n.key}]
			isGone := !n.isName && !ids[objectKey{n.kind, n.key}]
			if isTaken || isGone {
				w.entry.withdraw(n.unmet)
			}
		}

		if s, isService := w.then.(*api.Service); isService && servicelabel.IsOneOff(&s.Spec) {
			w.entry.withdraw("that would run the command again")
		}

		// Only a rotation renames an object. Its successor has the name, and the services have moved on to that.
		if w.now != nil && w.kind.Name(w.now) != w.kind.Name(w.then) {
			w.entry.withdraw("it was replaced; to use its data again, roll back its stack or its services")
		}
	}
	return nil
}

func (e *entry) withdraw(why string) { e.Action, e.Obstacle = nil, why }

func (w wayBack) needs(q *request) (all []need) {
	if w.now == nil {
		name := strings.ToLower(w.kind.Name(w.then))
		all = append(all, need{kind: w.kind.Number, key: name, isName: true, unmet: "another " + w.kind.Noun + " has its name"})
	}

	s, isService := w.then.(*api.Service)
	if !isService || q.Follows { // in a followed swarm, the managers find replacements by name
		return all
	}
	for _, id := range kinds.NetworksOf(&s.Spec) {
		all = append(all, need{kind: holdfast.Kind_KIND_NETWORK, key: id, unmet: "the network " + shortID(id) + " was removed"})
	}
	for _, r := range s.Spec.Task.GetContainer().GetSecrets() {
		all = append(all, need{kind: holdfast.Kind_KIND_SECRET, key: r.SecretID, unmet: "the secret " + r.SecretName + " was removed"})
	}
	for _, r := range s.Spec.Task.GetContainer().GetConfigs() {
		all = append(all, need{kind: holdfast.Kind_KIND_CONFIG, key: r.ConfigID, unmet: "the config " + r.ConfigName + " was removed"})
	}
	return all
}

// withoutSharedData returns a version of a service without the secrets and configs whose names it still uses. A rollback that names no
// version keeps rotations, so it may work although their earlier data was removed.
func withoutSharedData(then, now *api.Service) *api.Service {
	then = then.Copy()
	earlier, present := then.Spec.Task.GetContainer(), now.Spec.Task.GetContainer()
	if earlier == nil {
		return then
	}

	for _, kept := range present.GetSecrets() {
		earlier.Secrets = slices.DeleteFunc(earlier.Secrets, func(r *api.SecretReference) bool { return r.SecretName == kept.SecretName })
	}
	for _, kept := range present.GetConfigs() {
		earlier.Configs = slices.DeleteFunc(earlier.Configs, func(r *api.ConfigReference) bool { return r.ConfigName == kept.ConfigName })
	}
	return then
}

// existing looks up either the IDs or the names among some needs, with one request for each kind.
func existing(ctx context.Context, q *request, needs []need, byName bool) (map[objectKey]bool, error) {
	keys := map[holdfast.Kind][]string{}
	for _, n := range needs {
		if n.isName == byName && !slices.Contains(keys[n.kind], n.key) {
			keys[n.kind] = append(keys[n.kind], n.key)
		}
	}

	found := map[objectKey]bool{}
	for kind, wanted := range keys {
		k := command.KindOf(kind)
		selector, keyOf := holdfast.Selector{IDs: wanted}, kinds.Object.GetID
		if byName {
			selector, keyOf = holdfast.Selector{Names: wanted}, func(o kinds.Object) string { return strings.ToLower(k.Name(o)) }
		}

		for o, err := range command.Find(ctx, q.client, k, &holdfast.ListRequest{Selector: selector, KeysOnly: true}) {
			if err != nil {
				return nil, err
			}
			found[objectKey{kind, keyOf(o)}] = true
		}
	}
	return found, nil
}

// withdrawFromTimeline is withdrawBlocked for the entries of some changes. Their buttons lead to the versions before the changes.
func withdrawFromTimeline(
	ctx context.Context, q *request, entries []entry, changes []*holdfast.Version, present map[objectKey]kinds.Object,
) error {
	const parallel = 8
	var group errgroup.Group
	group.SetLimit(parallel)

	ways := make([]wayBack, len(changes))
	for i, change := range changes {
		if entries[i].Action == nil {
			continue
		}
		k, w := kindOf(change), &ways[i]
		*w = wayBack{entry: &entries[i], kind: k, now: present[objectKey{k.Number, change.Object.Value().GetID()}]}
		group.Go(func() (err error) {
			w.then, err = versionBefore(ctx, q, change, changes)
			if errkind.Is(err, errkind.NotFound) {
				w.entry.withdraw("the earlier version is no longer kept")
				return nil
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}

	return withdrawBlocked(ctx, q, slices.DeleteFunc(ways, func(w wayBack) bool { return w.then == nil }))
}

// versionBefore returns an object as it was before a change. It asks the managers only if that version is not among the known ones.
func versionBefore(ctx context.Context, q *request, change *holdfast.Version, known []*holdfast.Version) (kinds.Object, error) {
	k, o := kindOf(change), change.Object.Value()
	if change.Action == holdfast.Action_ACTION_REMOVE {
		return o, nil
	}

	for _, v := range known {
		if kindOf(v).Number == k.Number && v.Object.Value().GetID() == o.GetID() && v.Number == change.Number-1 {
			return v.Object.Value(), nil
		}
	}

	v, err := readVersion(ctx, q, k, o.GetID(), change.Number-1)
	if err != nil {
		return nil, err
	}
	return v.Object.Value(), nil
}
