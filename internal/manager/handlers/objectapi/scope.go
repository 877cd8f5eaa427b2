package objectapi

import (
	"cmp"
	"context"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/auth/rights"
	"holdfast/internal/manager/rules"
	"holdfast/internal/manager/rules/olderclient"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/errcode"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// formatOnly answers a list of clusters for a caller who may not read them. Clients need the format to know what they can store.
func (s *Server) formatOnly(ctx context.Context) (*holdfast.ListResponse, error) {
	tx, err := s.reader.Read(ctx)
	if err != nil {
		return nil, err
	}
	clusters, err := store.Clusters.FindAll(tx, store.All())
	resp := &holdfast.ListResponse{Revision: tx.Revision()}
	for _, c := range clusters {
		resp.Objects = append(resp.Objects, query.Wrap(&api.Cluster{ID: c.ID, Format: c.Format}))
	}
	return resp, err
}

// checkScope refuses an operation before it runs, so that neither its result nor its error shows an object that the caller may not see.
// Such an object counts as missing. restored is the version that a restore asks for.
func (s *Server) checkScope(tx *store.Tx, who *rights.Rights, operation *holdfast.Operation, restored state.Object) error {
	if who == nil {
		return nil
	}
	k, id, err := target(operation)
	if err != nil {
		return err
	}
	stored := k.Get(tx, id)
	switch {
	case operation.GetCreate() != nil:
		return checkCreate(tx, who, k, operation.GetCreate().Value())
	case restored != nil && stored == nil:
		return cmp.Or(who.CheckUpdate(restored), who.CheckOwners(nil, restored))
	case restored != nil && !who.Hides(stored):
		return who.CheckUpdate(restored)
	case stored == nil || who.Hides(stored):
		return errcode.NotFound.New().On(k.Noun(), id)
	case rules.KeepsNewerSchema(tx, stored, operation.GetUpdate().GetObject().Value()): // it changes nothing
		return nil
	}
	if err := who.CheckUpdate(stored); err != nil {
		return err
	}
	given := operation.GetUpdate().GetObject().Value()
	if service, ok := given.(*api.Service); ok && !operation.GetUpdate().SpecOnly {
		return rights.Checker{Differ: s.differ}.CheckWhole(who, store.Services.Get(tx, id), service)
	}
	return cmp.Or(checkOwners(tx, who, stored, given), checkSession(tx, who, stored, given))
}

// checkOwners refuses an update that changes the owner of a resource without the rights to do so. The objects may be of other kinds.
func checkOwners(tx *store.Tx, who *rights.Rights, stored, given state.Object) error {
	before, _ := stored.(*api.Resource)
	now, _ := given.(*api.Resource)
	if before == nil || now == nil {
		return nil
	}

	// An update of an outdated spec fails before the rules look for the owner, with an error that tells the caller to read again.
	if isCurrent := store.Resources.CheckSpecVersion(before, now.Meta.Version.Index) == nil; !isCurrent {
		return nil
	}
	return who.CheckOwners(before, olderclient.KeptResourceFields(tx, before, now))
}

func checkCreate(tx *store.Tx, who *rights.Rights, k *store.AnyTable, o state.Object) error {
	if err := cmp.Or(who.CheckWrite(o), who.CheckOwners(nil, o)); err != nil {
		return err
	}
	// With the ID of a removed object, the caller could purge that object's versions.
	if id := o.GetID(); id != "" && who.HidesVersions(tx.Committed(), k, id) {
		return errkind.New(errkind.Exists, "already exists").On(k.Noun(), id)
	}
	return checkSession(tx, who, nil, o)
}

// checkSession refuses to let a resource join a session that the caller cannot see. The objects may be nil, or of other kinds.
func checkSession(tx *store.Tx, who *rights.Rights, stored, given state.Object) error {
	before, _ := stored.(*api.Resource)
	now, _ := given.(*api.Resource)
	session := now.GetSessionID()
	if session == "" || session == before.GetSessionID() || who.Version(tx, store.Resources.AnyTable, session) != 0 {
		return nil
	}
	return errkind.Naming(rules.SessionEnded(session), store.Resources.Noun(), now.Annotations.Name)
}
