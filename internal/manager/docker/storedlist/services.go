package storedlist

import (
	"bytes"
	"cmp"

	"holdfast/api"
	"holdfast/internal/manager/docker/dockerview"
	"holdfast/internal/manager/server/query"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state/store"
)

// shownServices is what the last list has found out, so that each version of a service is decoded once.
type shownServices struct {
	revision uint64
	byID     map[string]*shownService
}

type shownService struct {
	stored  []byte // shared with the store, so a comparison with the same version takes no time
	runtime string
	job     *api.ReplicatedJob
	changed []byte // nil if the caller sees the stored bytes
}

func (l *Lists) serviceShower(tx store.ReadTx, w wholeList) (shower, error) {
	kept := &l.forAny
	if w.isEngine {
		kept = &l.forEngines
	}
	shown, err := cmp.Or(kept.Load(), &shownServices{}).at(tx, w.isEngine)
	if err != nil {
		return nil, err
	}
	kept.Store(shown)

	return func(e store.Encoded) ([]byte, error) {
		switch s := shown.byID[e.ID]; {
		case !w.selects(s.runtime):
			return nil, nil
		case s.changed != nil:
			return s.changed, nil
		}
		return e.Data, nil
	}, nil
}

// at returns the services of another revision.
func (s *shownServices) at(tx store.ReadTx, isEngine bool) (_ *shownServices, err error) {
	if s.revision == tx.Revision() {
		return s, nil
	}

	now := &shownServices{tx.Revision(), make(map[string]*shownService, len(s.byID))}
	all, _ := store.Services.Encoded(tx, store.All(), "") // encode has checked that
	for e := range all {
		one := s.byID[e.ID]
		if one == nil || !bytes.Equal(one.stored, e.Data) {
			if one, err = showService(store.Services.Get(tx, e.ID), e.Data, isEngine); err != nil {
				return nil, err
			}
		}
		now.byID[e.ID] = one
	}
	return now, nil
}

func showService(stored *api.Service, data []byte, isEngine bool) (s *shownService, err error) {
	shown := query.Redact(stored)
	if isEngine {
		shown = dockerview.Service(shown)
	}

	s = &shownService{stored: data, runtime: kinds.Runtime(&stored.Spec.Task), job: stored.Spec.GetReplicatedJob()}
	if shown != stored && !shown.Equal(stored) {
		s.changed, err = shown.Marshal()
	}
	return s, err
}

// ReplicatedJob returns the mode of a service if that is a replicated job, or nil. It decodes no service that an engine has just listed.
func (l *Lists) ReplicatedJob(tx store.ReadTx, id string) *api.ReplicatedJob {
	if shown := l.forEngines.Load(); shown != nil && shown.byID[id] != nil {
		if s := shown.byID[id]; shown.revision == tx.Revision() || bytes.Equal(s.stored, store.Services.Encode(tx, id)) {
			return s.job
		}
	}

	spec := store.Services.Get(tx, id).GetSpec()
	return spec.GetReplicatedJob()
}
