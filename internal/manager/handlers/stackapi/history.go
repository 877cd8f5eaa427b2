package stackapi

import (
	"context"
	"maps"
	"slices"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/rules/allocator"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state/store"
)

// List returns all stacks by name, with the number of their objects and their newest release.
func (s *Server) List(ctx context.Context, _ *holdfast.ListStacksRequest) (*holdfast.ListStacksResponse, error) {
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	stacks := map[string]*holdfast.Stack{}
	stack := func(name string) *holdfast.Stack {
		if stacks[name] == nil {
			stacks[name] = &holdfast.Stack{Name: name}
		}
		return stacks[name]
	}
	services().count(tx, func(name string) { stack(name).Services++ })
	networks().count(tx, func(name string) { stack(name).Networks++ })
	secrets().count(tx, func(name string) { stack(name).Secrets++ })
	configs().count(tx, func(name string) { stack(name).Configs++ })
	newest := map[string]*api.Release{}
	for r := range find(tx, store.Releases, store.All()) {
		if name := r.Annotations.Labels[store.StackLabel]; r.Number > newest[name].GetNumber() {
			newest[name] = r
		}
	}
	judged := allocator.Enabled(tx)
	for name, r := range newest {
		stack(name).Release = releases{r}.describe(r, judged)
	}
	resp := &holdfast.ListStacksResponse{Revision: tx.Revision()}
	for _, name := range slices.Sorted(maps.Keys(stacks)) {
		resp.Stacks = append(resp.Stacks, stacks[name])
	}
	return resp, nil
}

// count calls add with the stack of each object that belongs to one.
func (k kind[T, S]) count(tx store.ReadTx, add func(stack string)) {
	for o := range find(tx, k.table, store.All()) {
		if name := k.labels(o)[store.StackLabel]; name != "" && !isDropped(o) {
			add(name)
		}
	}
}

// History returns the releases of a stack, the oldest first.
func (s *Server) History(ctx context.Context, r *holdfast.StackHistoryRequest) (*holdfast.StackHistoryResponse, error) {
	tx, all, err := s.readStack(ctx, r.Name, true)
	if err != nil {
		return nil, err
	}
	resp, judged := &holdfast.StackHistoryResponse{Revision: tx.Revision()}, allocator.Enabled(tx)
	for _, r := range all {
		resp.Releases = append(resp.Releases, all.describe(r, judged))
	}
	return resp, nil
}

// GetRelease returns a release and its request. For number 0, it returns the newest one.
func (s *Server) GetRelease(ctx context.Context, r *holdfast.GetReleaseRequest) (*holdfast.GetReleaseResponse, error) {
	tx, all, err := s.readStack(ctx, r.Name, true)
	if err != nil {
		return nil, err
	}
	var found *api.Release
	switch {
	case r.Number != 0:
		if found, err = all.numbered(r.Name, r.Number); err != nil {
			return nil, err
		}
	case len(all) == 0:
		return nil, errkind.New(errkind.NotFound, "has no release").On("stack", r.Name).
			WithHint("its objects were not created by ctl stack deploy; to create a release, deploy the stack with ctl stack deploy")
	default:
		found = all[len(all)-1]
	}
	request, err := deployedRequest(found)
	if err != nil {
		return nil, err
	}
	compose := request.Compose
	request.Compose = ""
	return &holdfast.GetReleaseResponse{Release: all.describe(found, allocator.Enabled(tx)), Compose: compose, Request: request}, nil
}

// readStack returns a view of the store, and the releases of a stack. With mustExist, it fails with errkind.NotFound
// if the stack has neither releases nor objects.
func (s *Server) readStack(ctx context.Context, stack string, mustExist bool) (store.ReadTx, releases, error) {
	if stack == "" {
		return nil, nil, errcode.Empty.At("name").On("stack", "")
	}
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, nil, err
	}
	all := readReleases(tx, stack)
	if mustExist && len(all) == 0 && size(tx, stack, nil) == 0 {
		return nil, nil, notFound(stack)
	}
	return tx, all, nil
}

func notFound(stack string) error {
	return errcode.NotFound.New().On("stack", stack)
}

// size returns the number of a stack's objects, without its releases and without the objects whose IDs are in except.
func size(tx store.ReadTx, stack string, except map[string]bool) int {
	return services().size(tx, stack, except) + networks().size(tx, stack, except) +
		secrets().size(tx, stack, except) + configs().size(tx, stack, except)
}

func (k kind[T, S]) size(tx store.ReadTx, stack string, except map[string]bool) (n int) {
	for o := range find(tx, k.table, store.ByStack(stack)) {
		if !except[o.GetID()] {
			n++
		}
	}
	return n
}
