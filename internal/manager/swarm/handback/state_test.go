package handback

import (
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/leader"
	"holdfast/internal/manager/member/peers"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// newServer returns the server of a cluster without engines, whose hand-back is in a state.
func newServer(t *testing.T, h *api.HandBack) *Server {
	t.Helper()
	const clusterID = "test"
	options := store.Options{ClusterID: clusterID, Admit: peers.AdmitUnlessHandedBack}
	s := &Server{Store: storetest.NewLoop(t, options).Store, ClusterID: clusterID}
	if _, err := s.Store.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: clusterID, HandBack: h})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *Server) expect(t *testing.T, when string, want State, takesWrites bool) {
	t.Helper()
	_, err := s.Store.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Tasks.Create(tx, &api.Task{})
		return err
	})
	if got := StateOf(store.Clusters.Get(s.Store.Root(), s.ClusterID)); got != want || (err == nil) != takesWrites {
		t.Errorf("%s: the state is %q, want %q; a write gets %v", when, got, want, err)
	}
}

func TestInterruptedAnnouncementEnds(t *testing.T) {
	s := newServer(t, &api.HandBack{})
	s.busy.Lock()
	if again, err := s.Run(t.Context(), leader.Changes{}); err != nil || again == 0 {
		t.Errorf("while a call goes on, the task returns %v, %v", again, err)
	}
	s.expect(t, "while a call goes on", Announcing, true)
	s.busy.Unlock()
	if _, err := s.Run(t.Context(), leader.Changes{}); err != nil {
		t.Fatal(err)
	}
	s.expect(t, "after the call has ended", None, true)
}

func TestEveryStateHasAWayOut(t *testing.T) {
	for want, h := range map[State]*api.HandBack{Committed: {Term: 5, Index: 7}, Found: nil} {
		s := newServer(t, h)
		if err := s.DockerLeads(t.Context(), "engine"); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Run(t.Context(), leader.Changes{}); err != nil {
			t.Fatal(err)
		}
		if _, err := s.Abort(t.Context(), &holdfast.AbortHandBackRequest{DryRun: true}); err != nil {
			t.Fatal(err)
		}
		s.expect(t, "before the abort", want, false)
		if _, err := s.Abort(t.Context(), &holdfast.AbortHandBackRequest{}); err != nil {
			t.Fatal(err)
		}
		s.expect(t, "after the abort", None, true)
		if _, err := s.Abort(t.Context(), &holdfast.AbortHandBackRequest{}); !errkind.Is(err, errkind.Refused) {
			t.Errorf("a second abort gets %v", err)
		}
	}
}
