package migrate

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/errkind"
	"holdfast/internal/manager/upgrade/format1"
	"holdfast/internal/wire/descriptors"
	"holdfast/manager/state/store"
)

const fixtures = "../format1/testdata/"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func export() []*format1.Release {
	return must(format1.ParseExport(must(os.ReadFile(fixtures + "sqlite-releases.json"))))
}

// convert converts a state at the time of its last revision. It expects one note for each text, in order.
func convert(t *testing.T, old *format1.State, exported []*format1.Release, want ...string) *store.MemoryStore {
	t.Helper()
	s, notes, err := Convert(old, exported, store.Time(old.At))
	if err != nil || !slices.EqualFunc(notes, want, strings.Contains) {
		t.Fatalf("notes %q, error %v; want notes with %q", notes, err, want)
	}
	return s
}

func TestObjectsAreAsTheOldCtlShowedThem(t *testing.T) {
	s := convert(t, must(format1.Read(fixtures+"member")), nil, "service odd is kept, but its spec.task.container.env[0]")
	converter, count := descriptors.NewJSON(must(descriptors.New())), 0
	for line := range bytes.Lines(must(os.ReadFile(fixtures + "member.json"))) {
		var shown holdfast.Object
		if err := converter.Unmarshal(line, &shown); err != nil {
			t.Fatal(err)
		}
		want := shown.Value()
		kind := store.KindOf(want)
		got := store.TableOf(kind.Number).Get(s.Root(), want.GetID())
		if got == nil {
			t.Fatalf("%s %s is missing", kind.Noun, want.GetID())
		}
		got = kind.Copy(kind.Redact(got))
		meta := got.GetMeta()
		meta.SpecAt, meta.SpecActor, meta.SpecMessage = nil, "", "" // format 1 did not have these
		got.SetMeta(meta)
		if !got.Equal(want) {
			t.Errorf("got  %v\nwant %v", got, want)
		}
		count++
	}
	if count != 18 {
		t.Errorf("compared %d objects", count)
	}
	var values []string
	for _, secret := range must(store.Secrets.FindAll(s.Root(), store.All())) {
		values = append(values, string(secret.Spec.Data))
	}
	if slices.Sort(values); !slices.Equal(values, []string{"hush", "password-1", "password-1", "password-2"}) {
		t.Errorf("the %d secrets are not those of the fixture", len(values))
	}
	labels := must(store.Configs.FindAll(s.Root(), store.ByNamePrefix("release-h-")))[0].Spec.Annotations.Labels
	if labels["holdfast.release.format"] != "1" || labels["holdfast.release.overlap"] != "" {
		t.Errorf("the head of Helm's release has the labels %v", labels)
	}
}

func TestReleasesOfADatabase(t *testing.T) {
	failed := export()[0]
	failed.Number, failed.Status = 4, "failed"
	for name, c := range map[string]struct {
		exported []*format1.Release
		releases int
		notes    []string
	}{
		"without export":            {nil, 1, []string{"contains only release 3 of stack shop"}},
		"with export":               {export(), 3, nil},
		"failed after the deployed": {append(export(), failed), 3, []string{"Release 4 of stack shop (failed) is left out"}},
	} {
		s := convert(t, must(format1.Read(fixtures+"sqlite")), c.exported, c.notes...)
		if got := store.Releases.Count(s.Root(), ""); got != c.releases {
			t.Errorf("%s: %d releases, want %d", name, got, c.releases)
		}
	}
	if _, _, err := Convert(must(format1.Read(fixtures+"member")), export(), time.Now()); !errkind.Is(err, errkind.Invalid) {
		t.Errorf("export of another cluster: %v", err)
	}
}

func TestIncompleteReleasesAreNamed(t *testing.T) {
	for prefix, notes := range map[string][]string{
		"release-c-":    {"only release 3", "Release 3 of stack shop is marked as failed"},
		"shop_password": {"only release 3", "cannot be deployed again: its secret shop_password", "service shop_app is kept"},
	} {
		old := must(format1.Read(fixtures + "sqlite"))
		for key, o := range old.Objects {
			if strings.HasPrefix(o.Annotated().Name, prefix) {
				delete(old.Objects, key)
			}
		}
		if s := convert(t, old, nil, notes...); store.Releases.Count(s.Root(), "") != 1 {
			t.Errorf("without %s, the release has left the history", prefix)
		}
	}
}

func TestLongHistoryOfAReusedID(t *testing.T) {
	old := must(format1.Read(fixtures + "sqlite"))
	network := format1.All[*api.Network](old)[0]
	longAgo := &holdfast.Removal{At: store.Timestamp(store.Time(old.At).AddDate(-1, 0, 0))}
	for range 150 {
		key := format1.Key{Kind: holdfast.Kind_KIND_NETWORK, ID: network.ID}
		old.Versions = append(old.Versions, format1.Version{Key: key, Object: network.Copy(), Until: 1, Removal: longAgo})
	}
	s := convert(t, old, export(), "--history-versions is raised to 150", "--history-removed is raised")
	if all := slices.Collect(s.Log().Versions(store.Networks.AnyTable, network.ID)); len(all) != 151 || all[150].Number() != 151 {
		t.Errorf("%d versions, want 151 with different numbers", len(all))
	}
}

func TestRemovedMemberIsRefused(t *testing.T) {
	old := must(format1.Read(fixtures + "member"))
	delete(old.Peers, old.RaftID)
	if _, _, err := Convert(old, nil, time.Now()); !errkind.Is(err, errkind.Refused) {
		t.Errorf("got %v", err)
	}
}
