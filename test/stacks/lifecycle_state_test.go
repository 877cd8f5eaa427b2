package stacks_test

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/gogo/protobuf/proto"
	gocmp "github.com/google/go-cmp/cmp"

	"holdfast/api/holdfast"
	"holdfast/test/testcluster"
)

const (
	appStack = "app"
	sidecar  = "app_sidecar"
	// keptReleases is above the default, because some applications have more versions.
	keptReleases = "20"
	handScale    = 7 // a number of replicas that no application uses
)

// lifecycle is an application that is deployed, changed and finally removed. A generated file is deployed
// with the published ones: it adds a service named sidecar, and a config for it and for the service that is
// changed later.
type lifecycle struct {
	*session
	app       application
	published []string // flags for the application's own files
	files     []string // flags for the files that are deployed, or will be next

	size      int      // number of objects in release 1
	predicted []string // names of the objects that a diff lists
	releases  []release
	past      map[uint64]pastRelease // by number; the releases that can be restored
	restored  uint64                 // number of the release that was restored last
}

// pastRelease has the files and services of a release.
type pastRelease struct {
	files    []string
	services map[string]string // as the method services returns them
}

// release has the expected fields of a release in the stack's history.
type release struct {
	Number, RollbackOf        uint64
	Status, Message           string
	Created, Updated, Removed uint32
	Aborted                   bool
}

// newLifecycle creates the files and the external objects that an application needs.
func newLifecycle(s *session, app application) *lifecycle {
	s.t.Helper()
	l := &lifecycle{session: s, app: app, published: s.copyInputs(app), past: map[uint64]pastRelease{}}
	var sockets []string
	for _, m := range s.cluster.Members {
		sockets = append(sockets, m.Endpoint())
	}
	s.socket = strings.Join(sockets, ",")
	if len(app.env) > 0 {
		var env strings.Builder
		for _, key := range slices.Sorted(maps.Keys(app.env)) {
			fmt.Fprintf(&env, "%s='%s'\n", key, app.env[key])
		}
		l.published = append(l.published, "--env-file", s.write("app.env", env.String()))
	}
	s.createExternal(app)
	l.files = append(slices.Clone(l.published), "-c", l.writeData(1))
	return l
}

// restoreFiles restores the files of an earlier release.
func (l *lifecycle) restoreFiles(number uint64) {
	l.t.Helper()
	l.restored, l.files = number, l.past[number].files
	l.writeData(1)
}

// writeData writes a version of the secrets' files and of the generated Compose file, and returns the path of
// the latter.
func (l *lifecycle) writeData(version int) string {
	l.t.Helper()
	for name, content := range l.app.extra {
		l.write(name, fmt.Sprint(content, version))
	}
	return l.write("settings.yml", fmt.Sprintf(`
services:
  %s: {configs: [settings]}
  sidecar: {image: 'sidecar:1', configs: [settings], network_mode: bridge}
configs: {settings: {content: '%s'}}
`, strings.TrimPrefix(l.app.changed, "app_"), settings(version)))
}

// settings returns the content of the config.
func settings(version int) string { return fmt.Sprint("settings, version ", version) }

// digest returns the abbreviated hash that a diff shows instead of a config's content.
func digest(content string) string {
	sum := sha256.Sum256([]byte(content))
	return fmt.Sprintf("%q", hex.EncodeToString(sum[:6]))
}

// services returns the specs of the stack's services as text, by name. IDs are replaced by names.
func (l *lifecycle) services() map[string]string {
	l.t.Helper()
	l.objects() // updates the names
	all := map[string]string{}
	for s, err := range l.client.Services(testcluster.Context(l.t, testcluster.Timeout), nil) {
		if err != nil {
			l.t.Fatal(err)
		}
		all[s.Spec.Annotations.Name] = idPattern.ReplaceAllStringFunc(proto.CompactTextString(&s.Spec), func(id string) string {
			return cmp.Or(l.names[id], id)
		})
	}
	return all
}

// wantSettings checks the data of the config that each service gets; "" means that it gets none.
func (l *lifecycle) wantSettings(want string, services ...string) {
	l.t.Helper()
	for _, name := range services {
		given := ""
		for _, r := range l.container(name).Configs {
			if r.ConfigName == "app_settings" {
				given += string(l.data(r))
			}
		}
		if given != want {
			l.t.Errorf("%s has the config %q, want %q", name, given, want)
		}
	}
}

// wantReleases checks the history on each running manager.
func (l *lifecycle) wantReleases() {
	l.t.Helper()
	ctx := testcluster.Context(l.t, testcluster.Timeout)
	for _, m := range l.cluster.Running() {
		var have []release
		r, err := m.Client().Stacks().History(ctx, &holdfast.StackHistoryRequest{Name: appStack})
		if err != nil && len(l.releases) > 0 {
			l.t.Fatal(err)
		}
		for _, one := range r.GetReleases() {
			have = append(have, release{
				Number: one.Number, RollbackOf: one.RollbackOf, Status: one.Status, Message: one.Message,
				Created: one.Created, Updated: one.Updated, Removed: one.Removed, Aborted: one.Aborted,
			})
		}
		if diff := gocmp.Diff(l.releases, have); diff != "" {
			l.t.Errorf("wrong history on %s (-want +got)\n%s", m.Name, diff)
		}
	}
}

// addRelease adds the release that a step created to the expected history, and checks what ctl printed.
func (l *lifecycle) addRelease(d stepResult, rollbackOf uint64) {
	l.t.Helper()
	l.wantReported(d)
	r := release{Number: 1, Status: "pending", RollbackOf: rollbackOf, Message: d.message}
	if len(l.releases) > 0 {
		if r.Number = l.last().Number + 1; l.last().Status == "pending" {
			l.last().Status, l.last().Aborted = "superseded", rollbackOf != 0
		}
	}
	for _, what := range d.changes {
		switch what {
		case "created":
			r.Created++
		case "updated":
			r.Updated++
		case "removed":
			r.Removed++
		}
	}
	l.releases = append(l.releases, r)
	l.says(d.out, fmt.Sprintf("\nrelease %d\nrevision ", r.Number))
}

// last returns the newest release.
func (l *lifecycle) last() *release { return &l.releases[len(l.releases)-1] }

// wantReported checks that ctl reported exactly the changes that were made.
func (l *lifecycle) wantReported(d stepResult) {
	l.t.Helper()
	if diff := gocmp.Diff(d.changes, reportedChanges(d.out)); diff != "" {
		l.t.Errorf("ctl reported other changes than were made (-made +reported)\n%s\nin\n%s", diff, d.out)
	}
}

// wantNoChange checks that a read-only step changed nothing.
func (l *lifecycle) wantNoChange(d stepResult) {
	l.t.Helper()
	l.wantSame("a read-only step", d.before, d.after)
}

// names returns the sorted names of the changed objects, as the stack names them.
func (d stepResult) names() []string {
	found := map[string]bool{}
	for _, all := range []map[string]object{d.before, d.after} {
		for _, o := range all {
			if _, ok := d.changes[o.ID]; ok {
				found[o.Own] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(found))
}

// row returns a pattern for the release's row in ctl's table.
func (r release) row() *regexp.Regexp {
	var changes []string
	for _, one := range []struct {
		count uint32
		word  string
	}{{r.Created, "created"}, {r.Updated, "updated"}, {r.Removed, "removed"}} {
		if one.count > 0 {
			changes = append(changes, fmt.Sprint(one.count, " ", one.word))
		}
	}
	text := strings.Join(changes, ", ")
	if r.RollbackOf != 0 {
		text += fmt.Sprintf(" (rollback to %d)", r.RollbackOf)
	}
	status := r.Status
	if r.Aborted {
		status += ` \(aborted\)`
	}
	return regexp.MustCompile(fmt.Sprintf(`(?m)^%d +%s +.* %s +%s +%s *$`,
		r.Number, timePattern, status, regexp.QuoteMeta(text), regexp.QuoteMeta(r.Message)))
}
