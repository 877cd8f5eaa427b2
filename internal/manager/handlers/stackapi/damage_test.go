package stackapi_test

import (
	"encoding/hex"
	"math/rand/v2"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/manager/state/store"
)

// noise returns text that can be compressed to about half its size, but not further.
func noise(size int) string {
	random := rand.NewChaCha8([32]byte{1})
	b := make([]byte, size/2)
	if _, err := random.Read(b); err != nil {
		panic(err)
	}
	return hex.EncodeToString(b)
}

// If the request of a release cannot be decoded, only the calls that need it fail.
func TestDamagedRelease(t *testing.T) {
	for name, damage := range map[string]func(*api.Release){
		"empty":         func(r *api.Release) { r.Request = nil },
		"not gzip":      func(r *api.Release) { r.Request = []byte("request") },
		"truncated":     func(r *api.Release) { r.Request = r.Request[:len(r.Request)/2] },
		"a flipped bit": func(r *api.Release) { r.Request[len(r.Request)/2] ^= 1 },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.deploy(version(1))
			f.deploy(version(2))
			for _, r := range must(store.Releases.FindAll(f.store.Root(), store.All())) {
				damaged := r.Copy()
				damage(damaged)
				f.update(func(tx *store.Tx) error { _, err := store.Releases.Update(tx, damaged); return err })
			}
			for _, call := range []func() error{
				func() error { _, err := f.GetRelease(t.Context(), &holdfast.GetReleaseRequest{Name: "a"}); return err },
				func() error { _, err := f.Rollback(t.Context(), &holdfast.RollbackRequest{Name: "a"}); return err },
				func() error {
					_, err := f.Compare(t.Context(), &holdfast.CompareStackRequest{Name: "a", From: 1})
					return err
				},
			} {
				wantError(t, call(), errkind.Internal, "", "release a.", "cannot be decoded")
			}
			if got := f.history("a"); got != "1 superseded, 2 deployed" {
				t.Errorf("got %s", got)
			}
			if got := must(f.List(t.Context(), &holdfast.ListStacksRequest{})).Stacks; len(got) != 1 || got[0].Release.Number != 2 {
				t.Errorf("got %v", got)
			}
			f.deploy(version(3))
			f.wantVersion(3)
			must(f.Remove(t.Context(), &holdfast.RemoveStackRequest{Name: "a"}))
			if got := f.inventory(); got != "" || f.releases() != 0 {
				t.Errorf("left: %s, and %d releases", got, f.releases())
			}
		})
	}
}
