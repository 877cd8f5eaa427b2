package main

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/cmd/ctl/internal/command"
	"holdfast/errkind"
	"holdfast/internal/model/selector"
)

// objectsServer is the fake's Objects service.
type objectsServer struct {
	holdfast.UnimplementedObjectsServer
	f *fake
}

// matcher returns a function that reports whether a selector matches an object of a kind. Beside the fields that all
// kinds have, it knows .state of tasks.
func matcher(s *holdfast.Selector) (func(holdfast.Kind, *holdfast.Object) bool, error) {
	where, err := selector.Parse(s.Where)
	if err != nil {
		return nil, err
	}
	if err := where.Check(func(field string) bool { return field == ".state" }); err != nil {
		return nil, err
	}
	return func(kind holdfast.Kind, o *holdfast.Object) bool {
		k, inner := command.KindOf(kind), o.Value()
		if len(s.IDs) > 0 && !slices.Contains(s.IDs, inner.GetID()) {
			return false
		}
		if len(s.ServiceIDs) > 0 && !slices.Contains(s.ServiceIDs, o.GetTask().GetServiceID()) {
			return false
		}
		if len(s.NodeIDs) > 0 && !slices.Contains(s.NodeIDs, o.GetTask().GetNodeID()) {
			return false
		}
		labels := k.Labels(inner)
		return pass(s, inner.GetID(), k.Name(inner), labels) && where.Matches(labels, func(field string) []string {
			if field == selector.FieldVersion {
				return []string{strconv.FormatUint(inner.GetMeta().Version.Index, 10)}
			}
			if f := k.Field(strings.TrimPrefix(field, ".")); f != nil {
				return f.Values(inner)
			}
			return nil
		})
	}, nil
}

// Get returns the data of secrets, unlike a real manager. ctl must not show it even then.
func (s objectsServer) Get(_ context.Context, r *holdfast.GetRequest) (*holdfast.GetResponse, error) {
	o := s.f.all()[key{r.Kind, r.ID}]
	if o == nil {
		return nil, errkind.New(errkind.NotFound, "not found").On(command.KindOf(r.Kind).Noun, r.ID)
	}
	return &holdfast.GetResponse{Object: o, Revision: s.f.revision}, nil
}

// Txn can only remove objects.
func (s objectsServer) Txn(_ context.Context, r *holdfast.TxnRequest) (*holdfast.TxnResponse, error) {
	f := s.f
	for _, operation := range r.Operations {
		gone, err := operation.GetRemove(), error(nil)
		switch noun := command.KindOf(gone.Kind).Noun; gone.Kind {
		case holdfast.Kind_KIND_SERVICE:
			err = remove(&f.services, noun, gone.ID)
		case holdfast.Kind_KIND_TASK:
			err = remove(&f.tasks, noun, gone.ID)
		case holdfast.Kind_KIND_SECRET:
			err = remove(&f.secrets, noun, gone.ID)
		case holdfast.Kind_KIND_CONFIG:
			err = remove(&f.configs, noun, gone.ID)
		case holdfast.Kind_KIND_NETWORK:
			for _, s := range f.services {
				if slices.ContainsFunc(s.Spec.Task.Networks, func(n *api.NetworkAttachmentConfig) bool { return n.Target == gone.ID }) {
					return nil, errkind.New(errkind.Refused, "is in use by service %s", s.Spec.Annotations.Name).On(noun, gone.ID)
				}
			}
			err = remove(&f.networks, noun, gone.ID)
		}
		if err != nil {
			return nil, err
		}
	}
	return &holdfast.TxnResponse{Revision: f.revision}, nil
}

func (s objectsServer) List(_ context.Context, r *holdfast.ListRequest) (*holdfast.ListResponse, error) {
	picks, err := matcher(&r.Selector)
	if err != nil {
		return nil, err
	}
	var found []*holdfast.Object
	all := s.f.all()
	for _, k := range slices.SortedFunc(maps.Keys(all), key.compare) {
		if k.kind == r.Kind && picks(k.kind, all[k]) {
			found = append(found, all[k])
		}
	}
	if r.CountOnly {
		return &holdfast.ListResponse{Remaining: uint64(len(found))}, nil
	}
	k := command.KindOf(r.Kind)
	slices.SortStableFunc(found, func(x, y *holdfast.Object) int {
		a, b := x.Value(), y.Value()
		switch r.Sort {
		case holdfast.Sort_SORT_NAME:
			return cmp.Compare(strings.ToLower(k.Name(a)), strings.ToLower(k.Name(b)))
		case holdfast.Sort_SORT_CHANGED:
			return cmp.Compare(a.GetMeta().Version.Index, b.GetMeta().Version.Index)
		case holdfast.Sort_SORT_CREATED:
			return cmp.Compare(a.GetMeta().CreatedAt.GetSeconds(), b.GetMeta().CreatedAt.GetSeconds())
		}
		return cmp.Compare(a.GetID(), b.GetID())
	})
	if r.Descending {
		slices.Reverse(found)
	}
	return &holdfast.ListResponse{Objects: found, Revision: s.f.revision}, nil
}

// History returns pages of two versions.
func (s objectsServer) History(_ context.Context, r *holdfast.HistoryRequest) (*holdfast.HistoryResponse, error) {
	ids := map[string]bool{r.ID: true}
	for _, c := range s.f.past.log {
		if r.Name != "" && c.kind == r.Kind && strings.EqualFold(nameOf(c.kind, c.left()), r.Name) {
			ids[c.id] = true
		}
	}
	var all []*holdfast.Version
	for _, c := range s.f.past.log {
		if c.kind != r.Kind || !ids[c.id] {
			continue
		}
		v := &holdfast.Version{Revision: c.revision, Number: uint64(len(all) + 1), Action: c.action, Object: c.left()}
		if v.Compacted = c.revision <= s.f.floor; !v.Compacted {
			v.At, v.Actor, v.Message = c.at(), "operator", c.message
			if c.action == holdfast.Action_ACTION_UPDATE {
				v.Fields = fieldsBetween(c.was, c.now)
			}
		}
		all = append(all, v)
	}
	if len(all) == 0 {
		return nil, errkind.New(errkind.NotFound, "not found, nor in the history, which begins after revision %d", s.f.floor).
			On(command.KindOf(r.Kind).Noun, r.ID+r.Name)
	}
	if r.NewestFirst {
		slices.Reverse(all)
	}
	const page = 2
	from := 0
	if r.Continue != "" {
		var err error
		if from, err = strconv.Atoi(r.Continue); err != nil {
			return nil, err
		}
	}
	reply := &holdfast.HistoryResponse{Versions: all[from:], Revision: s.f.revision, Floor: s.f.floor}
	if len(reply.Versions) > page {
		reply.Versions, reply.Continue = reply.Versions[:page], strconv.Itoa(from+page)
	}
	return reply, nil
}

// Diff returns pages of one object.
func (s objectsServer) Diff(_ context.Context, r *holdfast.DiffRequest) (*holdfast.DiffResponse, error) {
	to := r.To
	if to == 0 {
		to = s.f.revision
	}
	single := r.ID != "" || r.Name != ""
	is := func(k key, o *holdfast.Object) bool {
		return k.kind == r.Kind && (k.id == r.ID || r.Name != "" && strings.EqualFold(nameOf(k.kind, o), r.Name))
	}
	from, known := r.From, false
	for _, c := range s.f.past.log {
		if single && is(c.key, c.left()) && c.revision <= to {
			if known = true; r.From == 0 {
				from = c.revision - 1
			}
		}
	}
	if single && !known {
		return nil, errkind.New(errkind.NotFound, "not found at revision %d or before", to).On(command.KindOf(r.Kind).Noun, r.ID+r.Name)
	}
	for _, revision := range []uint64{from, to} {
		if err := s.f.readable(revision); err != nil && revision != 0 {
			return nil, err
		}
	}
	all := differences(s.f.stateAt(from), s.f.stateAt(to), func(k key, o *holdfast.Object) bool {
		return !single && (r.Kind == 0 || r.Kind == k.kind) || single && is(k, o)
	})
	reply := &holdfast.DiffResponse{From: from, To: to, Objects: all}
	if r.Continue != "" {
		n, err := strconv.Atoi(r.Continue)
		if err != nil {
			return nil, err
		}
		reply.Objects = all[n:]
	}
	if len(reply.Objects) > 1 {
		reply.Remaining = uint64(len(reply.Objects) - 1)
		reply.Continue, reply.Objects = strconv.Itoa(len(all)-len(reply.Objects)+1), reply.Objects[:1]
	}
	return reply, nil
}

// differences returns the differences between two states, for the objects that picks selects.
func differences(before, after map[key]*holdfast.Object, picks func(key, *holdfast.Object) bool) []*holdfast.ObjectDiff {
	keys := maps.Clone(after)
	if keys == nil {
		keys = make(map[key]*holdfast.Object)
	}
	maps.Copy(keys, before)
	var all []*holdfast.ObjectDiff
	for _, k := range slices.SortedFunc(maps.Keys(keys), key.compare) {
		was, now := before[k], after[k]
		d := &holdfast.ObjectDiff{Kind: k.kind, ID: k.id}
		switch {
		case was == nil:
			d.Action, d.Name = holdfast.Action_ACTION_CREATE, nameOf(k.kind, now)
		case now == nil:
			d.Action, d.Name = holdfast.Action_ACTION_REMOVE, nameOf(k.kind, was)
		case was.Equal(now):
			continue
		default:
			d.Action, d.Name, d.Fields = holdfast.Action_ACTION_UPDATE, nameOf(k.kind, now), fieldsBetween(was, now)
		}
		if picks(k, keys[k]) {
			all = append(all, d)
		}
	}
	return all
}
