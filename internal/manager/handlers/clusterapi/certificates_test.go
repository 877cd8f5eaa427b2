package clusterapi_test

import (
	"strings"
	"testing"
	"time"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/handlers/clusterapi"
	"holdfast/internal/wire/clusterformat"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// The managers of the last release would give such a certificate no rights at all.
func TestGrantsNeedTheNewestFormat(t *testing.T) {
	loop := storetest.NewLoop(t, store.Options{ClusterID: "c"})
	_, err := loop.Store.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{ID: "c", Format: clusterformat.Oldest})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}

	s := clusterapi.NewScopes(clusterapi.Config{Store: loop.Store, ClusterID: "c", Clock: time.Now})
	_, err = s.IssueScopedCertificate(t.Context(), &holdfast.IssueScopedCertificateRequest{
		Name: "sam", TTL: types.DurationProto(time.Hour), Scope: &api.ClientScope{Allow: &api.ClientGrants{Env: true}},
	})
	if !errkind.Is(err, errkind.Refused) || !strings.Contains(err.Error(), "certificates that may read variables or logs") {
		t.Errorf("got %v", err)
	}
}
