package manager_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/gogo/protobuf/types"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/model/orchestration/progress"
	"holdfast/manager/state"
	"holdfast/manager/state/store"
)

// holdCanary deploys two images to the stack shop, and gives its service the state of an update that is held after its canaries.
func (f scopeFixture) holdCanary(images [2]string, options [2]*api.ContainerSpec_PullOptions) {
	f.t.Helper()
	for i, image := range images {
		r := stack("shop", "data")
		container := r.Services[0].Task.GetContainer()
		container.Image, container.PullOptions = image, options[i]
		f.require(deploy(f.t, f.admin, r))
	}
	held := f.service("shop_web")
	held.UpdateStatus = &api.UpdateStatus{State: api.UpdateStatus_PAUSED, Canary: &api.CanaryStatus{HeldAt: types.TimestampNow()}}
	must(txn(f.t, f.admin, updating(held, false)))
}

// A client cannot send back what it may not read. That must neither lose anything nor count as a change.
func TestScopeWritesBackWhatItReads(t *testing.T) {
	t.Parallel()
	login := func(auth string) *api.ContainerSpec_PullOptions {
		return &api.ContainerSpec_PullOptions{RegistryAuth: auth}
	}
	imageID := "sha256:" + strings.Repeat("ab", 32)
	for name, c := range map[string]struct {
		images  [2]string
		options [2]*api.ContainerSpec_PullOptions
	}{
		"no credentials":    {images: [2]string{"app:1", "app:2"}},
		"new credentials":   {[2]string{"app:1", "app:2"}, [2]*api.ContainerSpec_PullOptions{login("old"), login("new")}},
		"first credentials": {[2]string{"app:1", "app:2"}, [2]*api.ContainerSpec_PullOptions{nil, login("new")}},
		"another registry":  {[2]string{"r.test/app:1", "app:2"}, [2]*api.ContainerSpec_PullOptions{login("old"), nil}},
		"empty options":     {[2]string{"app:1", "app:2"}, [2]*api.ContainerSpec_PullOptions{{}, {}}},
		"image IDs":         {[2]string{imageID, imageID}, [2]*api.ContainerSpec_PullOptions{login("old"), login("new")}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newScopeFixture(t)
			f.holdCanary(c.images, c.options)
			written := slices.Concat(f.writeBack("ci", deployerScope()), f.writeBack("app", programScope()))
			want := []string{"resource job/own-1", "resource job/their-1", "resource shared/own-1", "service shop_web"}
			if slices.Sort(written); !slices.Equal(written, want) {
				t.Errorf("wrote back %v, want %v", written, want)
			}

			ci, before := f.as(t, f.scoped(t, "ci", deployerScope())), f.service("shop_web")
			promoted := must(api.NewControlClient(ci).GetService(t.Context(), &api.GetServiceRequest{ServiceID: before.ID})).Service
			promoted.UpdateStatus = progress.Promoted(promoted.UpdateStatus)
			if _, err := txn(t, ci, updating(promoted, false)); err != nil {
				t.Fatalf("the promotion: %v", err)
			}
			after := f.service("shop_web")
			hasSameSpecs := after.Spec.Equal(before.Spec) && after.PreviousSpec.Equal(before.PreviousSpec)
			if progress.AwaitsPromotion(after.UpdateStatus) || !hasSameSpecs {
				t.Errorf("the promotion has changed %v to %v", before, after)
			}
		})
	}
}

// writeBack lets a user read each object and write it again. It returns those that it may write, and checks that they do not change.
func (f scopeFixture) writeBack(user string, s *api.ClientScope) (written []string) {
	f.t.Helper()
	conn := f.as(f.t, f.scoped(f.t, user, s))
	for _, o := range f.objects() {
		k := store.KindOf(o)
		read, err := holdfast.NewObjectsClient(conn).Get(f.t.Context(), &holdfast.GetRequest{Kind: k.Number, ID: o.GetID()})
		if err == nil {
			_, err = txn(f.t, conn, updating(read.Object.Value(), false))
		}
		switch err = errkind.FromStatus(err); {
		case err == nil:
			written = append(written, label(o))
			if now := store.TableOf(k.Number).Get(f.Root(), o.GetID()); !withoutMeta(now).Equal(withoutMeta(o)) {
				f.t.Errorf("%s has changed %s", user, label(o))
			}
		case !errkind.Is(err, errkind.NotAllowed) && !errkind.Is(err, errkind.NotFound):
			f.t.Errorf("%s, %s: %v", user, label(o), err)
		}
	}
	return written
}

func withoutMeta(o state.Object) state.Object {
	c := store.KindOf(o).Copy(o)
	c.SetMeta(api.Meta{})
	return c
}
