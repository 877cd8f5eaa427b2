package leader

import (
	"cmp"
	"context"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/internal/manager/auth/certificates"
	"holdfast/internal/model/kinds"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

const (
	renewalBatch = 30                     // number of workers that renew their certificates at the same time
	renewalPause = 3 * time.Second        // before the next batch of workers
	renewalRetry = 30 * time.Second       // before a worker that does not use its new certificate is told to renew it again
	issuerPoll   = 200 * time.Millisecond // between two looks at what the managers report
)

// Rotation replaces the cluster's certificate authority, once somebody has asked for that. Managers renew their
// certificates by themselves. When all nodes have certificates of the next authority, it becomes the present one.
type Rotation struct {
	Store     Members
	ClusterID string
	Managers  Issuers // may be nil
}

// Issuers knows which certificates the managers use.
type Issuers interface {
	// IssuerOf returns the key ID of the CA whose certificate a manager uses, or "" if that is not known.
	IssuerOf(nodeID string) string
}

// Name implements Task.
func (Rotation) Name() string { return "rotate the root CA" }

// Kinds implements Task.
func (Rotation) Kinds() []holdfast.Kind {
	return []holdfast.Kind{holdfast.Kind_KIND_CLUSTER, holdfast.Kind_KIND_NODE}
}

// Signal implements Task.
func (Rotation) Signal() <-chan struct{} { return nil }

// Run implements Task.
func (r Rotation) Run(ctx context.Context, _ Changes) (time.Duration, error) {
	c := store.Clusters.Get(r.Store.Root(), r.ClusterID)
	if c == nil || c.RootCA.RootRotation == nil {
		return 0, nil
	}
	var again time.Duration
	ctx = state.WithRequest(ctx, state.Request{Caller: Caller, Message: "rotate the root CA"})
	_, err := r.Store.Update(ctx, func(tx *store.Tx) (err error) {
		again, err = r.step(tx)
		return err
	})
	return again, err
}

func (r Rotation) step(tx *store.Tx) (again time.Duration, err error) {
	c := store.Clusters.Get(tx, r.ClusterID)
	nodes, err := store.Nodes.FindAll(tx, store.All())
	if err != nil || c == nil || c.RootCA.RootRotation == nil {
		return 0, err
	}
	outdated := certificates.Outdated(c, nodes)
	if len(outdated) == 0 {
		if r.Managers != nil && len(certificates.OnFormerCertificate(c, nodes, r.Managers.IssuerOf)) > 0 {
			return issuerPoll, nil
		}
		return 0, certificates.FinishRotation(tx, c)
	}
	told := 0
	for _, n := range outdated {
		if !kinds.IsWorker(n) || n.Certificate.Status.State == api.IssuanceStatus_ROTATE {
			continue
		}
		if issued, err := ca.Describe(n.Certificate.Certificate); err == nil && certificates.SignedNow(c, issued) {
			if wait := issued.IssuedAt().Add(renewalRetry).Sub(tx.Now()); wait > 0 && !store.IsFuture(issued.IssuedAt(), tx.Now()) {
				again = min(cmp.Or(again, wait), wait)
				continue
			}
		}
		told++
		if told > renewalBatch {
			return renewalPause, nil
		}
		n = n.Copy()
		n.Certificate.Status.State = api.IssuanceStatus_ROTATE
		if _, err := store.Nodes.Update(tx, n); err != nil {
			return 0, err
		}
	}
	return again, nil
}
