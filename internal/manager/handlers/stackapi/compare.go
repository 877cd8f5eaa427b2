package stackapi

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/model/servicespec"
	"holdfast/manager/state/store"
)

// Compare returns the differences between two states of a stack.
func (s *Server) Compare(ctx context.Context, r *holdfast.CompareStackRequest) (*holdfast.CompareStackResponse, error) {
	who := rights.Of(ctx)
	if err := who.CheckStack(r.Name); err != nil {
		return nil, err
	}
	var requested *plan
	switch {
	case r.Request != nil && r.To != 0:
		return nil, errkind.Field("to", "cannot be set together with request").On("stack", r.Name).
			WithHint("leave one of them out")
	case r.Request != nil:
		if r.Request.Name != r.Name {
			return nil, errkind.Field("request.name", "is %q, not %q", r.Request.Name, r.Name).On("stack", r.Name)
		}
		var err error
		if requested, err = newPlan(r.Request); err != nil {
			return nil, within(err, "request", "", "")
		}
	case r.From == 0 && r.To == 0:
		return nil, errkind.Field("from", "is not set, and neither is to or request").On("stack", r.Name).
			WithHint("set a release or a request to compare with the stored objects")
	}
	tx, all, err := s.readStack(ctx, r.Name, requested == nil)
	if err != nil {
		return nil, err
	}
	from, err := objectsOf(tx, r.Name, all, r.From)
	if err != nil {
		return nil, err
	}
	resp := &holdfast.CompareStackResponse{Revision: tx.Revision()}
	if requested != nil {
		secretErr, configErr := secrets().checkStaged(tx, r.Name, requested.secrets), configs().checkStaged(tx, r.Name, requested.configs)
		if err := cmp.Or(secretErr, configErr); err != nil {
			return nil, err
		}
		to := requestedObjects(tx, requested.withRotations(tx, all))
		alignVolumes(tx, from, to, r.From == 0, false)
		resp.Objects, err = s.diff(who, from, to, requested.keepOthers)
		return resp, err
	}
	to, err := objectsOf(tx, r.Name, all, r.To)
	if err != nil {
		return nil, err
	}
	alignVolumes(tx, from, to, r.From == 0, r.To == 0)
	resp.Objects, err = s.diff(who, from, to, false)
	return resp, err
}

// objectsOf returns the objects of the release with a number. For 0, it returns the stored objects.
func objectsOf(tx store.ReadTx, stack string, all releases, number uint64) (objectSet, error) {
	if number == 0 {
		return storedObjects(tx, stack, all.deployed()), nil
	}
	r, err := all.numbered(stack, number)
	if err != nil {
		return nil, err
	}
	request, err := deployedRequest(r)
	if err != nil {
		return nil, err
	}
	p, err := newPlan(request)
	if err != nil {
		return nil, err
	}
	return requestedObjects(tx, p), nil
}

// diff returns the differences between two states, sorted by kind and name. With keepOthers, objects that are missing
// in the second state do not count as removed.
func (s *Server) diff(who *rights.Rights, from, to objectSet, keepOthers bool) ([]*holdfast.ObjectDiff, error) {
	var all []*holdfast.ObjectDiff
	for _, kind := range sortedKeys(from, to) {
		for _, name := range sortedKeys(from[kind], to[kind]) {
			a, b := from[kind][name], to[kind][name]
			switch {
			case a == nil:
				all = append(all, &holdfast.ObjectDiff{Kind: kind, ID: b.id, Name: b.name, Action: holdfast.Action_ACTION_CREATE})
			case b == nil && keepOthers:
			case b == nil:
				all = append(all, &holdfast.ObjectDiff{Kind: kind, ID: a.id, Name: a.name, Action: holdfast.Action_ACTION_REMOVE})
			default:
				ignoreSpelling(a, b)
				fields, err := s.fields(who, a, b)
				if err != nil {
					return nil, err
				}
				if len(fields) > 0 {
					all = append(all, &holdfast.ObjectDiff{
						Kind: kind, ID: cmp.Or(b.id, a.id), Name: b.name, Action: holdfast.Action_ACTION_UPDATE, Fields: fields,
					})
				}
			}
		}
	}
	return all, nil
}

// sortedKeys returns the keys of both maps.
func sortedKeys[K cmp.Ordered, V any](a, b map[K]V) []K {
	keys := slices.Concat(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b)))
	slices.Sort(keys)
	return slices.Compact(keys)
}

// ignoreSpelling makes the parts of two services equal that mean the same, so that a change of the tool shows no change of the tasks.
func ignoreSpelling(a, b *entry) {
	x, isService := a.object.(*api.Service)
	y, alsoService := b.object.(*api.Service)
	if !isService || !alsoService {
		return
	}
	// A deployment without a counter of forced updates keeps the old one.
	if i, j := &x.Spec.Task.ForceUpdate, &y.Spec.Task.ForceUpdate; *i == 0 || *j == 0 {
		*i, *j = max(*i, *j), max(*i, *j)
	}
	sameLogin := x.Spec.Task.GetContainer().GetPullOptions().Equal(y.Spec.Task.GetContainer().GetPullOptions())
	if sameLogin && servicespec.SameTasks(&x.Spec.Task, &y.Spec.Task) {
		x.Spec.Task = y.Spec.Task
	}
	if servicespec.SamePorts(x.Spec.Endpoint, y.Spec.Endpoint) {
		x.Spec.Endpoint = y.Spec.Endpoint
	}
}

// fields returns the fields in which an object differs between two states.
func (s *Server) fields(who *rights.Rights, a, b *entry) ([]holdfast.FieldDiff, error) {
	var fields []holdfast.FieldDiff
	if !a.object.Equal(b.object) {
		found, err := s.differ.Diff(a.object, b.object, a.object, b.object)
		if err != nil {
			return nil, err
		}
		for _, f := range found {
			fields = append(fields, holdfast.FieldDiff{Path: f.Path, Old: f.Old, New: f.New, Secret: f.Secret})
		}
	}
	add := func(path string, x, y data) {
		fields = append(fields, holdfast.FieldDiff{
			Path: path, Secret: x.secret || y.secret, Old: quoted(x.digest(s.key)), New: quoted(y.digest(s.key)),
		})
	}
	if x, y := a.data.seenBy(who), b.data.seenBy(who); !x.equal(y) { // the services that use the data get only its digests
		add("data", x, y)
		fields[len(fields)-1].Lines = x.linesTo(y)
	}
	for _, u := range b.uses { // a secret or config may have the same name, but new data
		before := slices.IndexFunc(a.uses, func(o use) bool { return o.noun == u.noun && strings.EqualFold(o.name, u.name) })
		if before < 0 {
			continue
		}
		x, y := a.uses[before].data.seenBy(who), u.data.seenBy(who)
		if x.equal(y) {
			continue
		}
		path, err := s.differ.Path(b.object, u.path)
		if err != nil {
			return nil, err
		}
		add(path, x, y)
	}
	return fields, nil
}

// quoted returns a text as JSON, or "" for an empty text.
func quoted(text string) string {
	if text == "" {
		return ""
	}
	return strconv.Quote(text)
}
