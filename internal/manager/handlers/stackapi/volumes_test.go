package stackapi_test

import (
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

// appWithVolume returns the stack shop with a volume that uses the stack's secret.
func appWithVolume() *holdfast.DeployRequest {
	r := app("shop")
	r.Volumes = []api.VolumeSpec{{
		Annotations: api.Annotations{Name: "shop_data"}, Driver: &api.Driver{Name: "csi"},
		AccessMode: &api.VolumeAccessMode{AccessType: &api.VolumeAccessMode_Mount{Mount: &api.VolumeAccessMode_MountVolume{}}},
		Secrets:    []*api.VolumeSecret{{Key: "token", Secret: "shop_key"}},
	}}
	return r
}

// newFixtureWithCluster returns a server whose store has a cluster object.
func newFixtureWithCluster(t *testing.T) *fixture {
	t.Helper()
	f := newFixtureOver(t, storetest.NewLeader(t, "m", store.Options{ClusterID: "c", Clock: time.Now}).Auto(true).Store)
	f.update(func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{
			ID: "c", Format: store.Format, Spec: api.ClusterSpec{Annotations: api.Annotations{Name: "default"}},
		})
		return err
	})
	return f
}

func TestVolumeInRepeatedRequest(t *testing.T) {
	f := newFixtureWithCluster(t)
	first := format(must(f.Deploy(withRequest(t, "a"), appWithVolume())).Changes)
	if again := format(must(f.Deploy(withRequest(t, "a"), appWithVolume())).Changes); again != first {
		t.Errorf("got %s, want %s", again, first)
	}
}

func TestVolumeOutlivesItsStack(t *testing.T) {
	f := newFixtureWithCluster(t)
	first := f.deploy(appWithVolume())
	if got := format(first.Changes); !strings.Contains(got, "created volume shop_data") {
		t.Fatalf("the changes are: %s", got)
	}
	created := must(store.Volumes.FindAll(f.store.Root(), store.All()))
	check := func(after string, release uint64) {
		t.Helper()
		now := must(store.Volumes.FindAll(f.store.Root(), store.All()))
		if len(now) != 1 || !now[0].Equal(created[0]) || len(must(store.Secrets.FindAll(f.store.Root(), store.ByName("shop_key")))) != 1 {
			t.Fatalf("after %s, the volume has changed or lost its secret: %v", after, now)
		}
		if release == 0 {
			return
		}
		if drift := must(f.Compare(t.Context(), &holdfast.CompareStackRequest{Name: "shop", From: release})).Objects; len(drift) > 0 {
			t.Errorf("after %s, the stack has drifted: %v", after, drift)
		}
	}
	if again := f.deploy(appWithVolume()); again.Release != first.Release {
		t.Errorf("an unchanged deployment has made release %d", again.Release)
	}

	r := appWithVolume()
	r.Secrets[0].Data = []byte("new")
	v := &r.Volumes[0]
	v.Annotations.Labels, v.Availability, v.Driver.Name = map[string]string{"a": "b"}, api.VolumeSpec_DRAIN, "csi:latest"
	check("a deployment with other labels and secret data", f.deploy(r).Release)

	v.Group = "other"
	_, err := f.Deploy(t.Context(), r)
	wantError(t, err, errkind.Refused, "volumes[0]", "cannot be changed: spec.group")

	check("a deployment without it", f.deploy(app("shop")).Release)
	check("a rollback", must(f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "shop", Number: first.Release})).Release)
	must(f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "shop"}))
	check("the removal", 0)
	check("a new deployment", f.deploy(appWithVolume()).Release)
}

func TestVolumeNeedsDeclaredSecret(t *testing.T) {
	f := newFixtureWithCluster(t)
	f.data("foreign")
	r := appWithVolume()
	r.Volumes[0].Secrets[0].Secret = "foreign"
	_, err := f.Deploy(t.Context(), r)
	wantError(t, err, errkind.Invalid, "volumes[0].secrets", "foreign")
}
