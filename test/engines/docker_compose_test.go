package engines

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gogo/protobuf/proto"
	"github.com/google/go-cmp/cmp"

	"holdfast/api/holdfast"
	"holdfast/internal/testsupport/testinput"
	"holdfast/internal/wire/descriptors"
	"holdfast/test/testcluster"
)

// sampleStacks returns applications as lists of Compose files.
func sampleStacks() (own, published [][]string) {
	published = [][]string{{"voting-app.yml"}, {"shop-app.yml"}, {"ghost.yml"}, {"traefik-public.yml"}, {"todo-list/v5.yml"}}
	numbers := []string{"numbers/docker-compose.yml"}
	for file := range strings.FieldsSeq("prod prod-healthcheck v2 prod-update-config v3 prod-rollback-config v5-bad v5") {
		numbers = append(numbers, "numbers/"+file+".yml")
		published = append(published, numbers)
	}
	return [][]string{{"own/library.yml"}, {"own/library.yml", "own/library-v2.yml"}}, published
}

// sampleVariables begins a command that reads the sample stacks.
const sampleVariables = `USERS='admin:$apr1$abc' DOMAIN=example.org `

// prepareSamples creates the files and the external objects that the sample stacks need.
func (w *walk) prepareSamples() {
	w.write("secret-ghost-db", "not a real password\n")
	w.write("db-password", "not a real password\n")
	w.run([]step{
		{works, `for s in mail-token postgres_password revprox_{cert,key} staging_token todo-list-secret; do
			echo $s | ctl secret create $s -; done`, ``},
		{works, `for c in opening-hours todo-list-config; do echo text | ctl config create $c -; done`, ``},
		{works, `ctl network create proxy; ctl network create docker_socket_proxy`, ``},
	})
}

// writeSample writes the files of an application, and returns the flags that name them.
func (w *walk) writeSample(files []string) (flags string) {
	for _, file := range files {
		w.write(filepath.Base(file), testinput.Compose(w.t, file))
		flags += " -c " + filepath.Base(file)
	}
	return flags
}

// TestDockerCompose deploys applications with the docker CLI and with ctl, and compares what is stored.
func TestDockerCompose(t *testing.T) {
	own, published := sampleStacks()
	withEachCLI(t, func(t *testing.T, cli string) {
		t.Run("own", func(t *testing.T) { compareDeployments(t, cli, own) })
		t.Run("published", func(t *testing.T) { compareDeployments(t, cli, published) })
	})
}

// compareDeployments deploys each application, which is a list of Compose files, with both tools.
func compareDeployments(t *testing.T, cli string, applications [][]string) {
	w := newWalk(t, cli, 0)
	w.prepareSamples()
	external := w.specs()
	deployed := func(tool, flags string) map[string]string {
		w.run([]step{{works, sampleVariables + tool + ` stack deploy ` + flags + ` app`, `service app_`}})
		specs := w.specs()
		w.run([]step{{works, tool + ` stack rm app`, `app_`}})
		if diff := cmp.Diff(external, w.specs()); diff != "" || len(specs) <= len(external) {
			t.Fatalf("%s with %s has stored %d fields, and left these:\n%s", tool, flags, len(specs)-len(external), diff)
		}
		return specs
	}
	for _, files := range applications {
		flags := w.writeSample(files)
		if diff := cmp.Diff(deployed("docker", flags), deployed("ctl", "--detach"+flags)); diff != "" {
			t.Errorf("%s (-docker +ctl):\n%s", files, diff)
		}
	}
}

// specs returns the fields of the specs of all objects that stacks can have, by their paths, with names in place of IDs.
func (w *walk) specs() map[string]string {
	w.t.Helper()
	ctx := testcluster.Context(w.t, testcluster.Timeout)
	files, err := descriptors.New()
	if err != nil {
		w.t.Fatal(err)
	}
	fields, names := map[string]string{}, map[string]string{}
	for _, kind := range []holdfast.Kind{holdfast.Kind_KIND_SERVICE, holdfast.Kind_KIND_NETWORK, holdfast.Kind_KIND_SECRET, holdfast.Kind_KIND_CONFIG} {
		for o, err := range w.managers.client.List(ctx, kind, holdfast.Selector{}) {
			if err != nil {
				w.t.Fatal(err)
			}
			data, err := descriptors.NewJSON(files).Marshal(o.Value().(proto.Message))
			if err != nil {
				w.t.Fatal(err)
			}
			var object struct{ Spec map[string]any }
			if err := json.Unmarshal(data, &object); err != nil {
				w.t.Fatal(err)
			}
			name := fmt.Sprint(kind, " ", object.Spec["annotations"].(map[string]any)["name"]) //nolint:errcheck // every spec has them
			names[o.Value().GetID()] = name
			flatten(fields, name, object.Spec)
		}
	}
	for path, value := range fields {
		if name, ok := names[value]; ok {
			fields[path] = name
		}
		switch { // the differences that are meant
		case strings.HasSuffix(path, ".container.image"): // ctl uses images as they are written
			fields[path] = strings.TrimSuffix(value, ":latest")
		case strings.HasSuffix(path, ".labels.holdfast.stack.name"): // ctl finds secrets and configs by this when it has replaced and renamed them
			delete(fields, path)
		}
	}
	return fields
}

// flatten adds the leaves of a JSON value to fields. What is empty has none, just like what is absent.
func flatten(fields map[string]string, path string, value any) {
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for key, v := range value {
			flatten(fields, path+"."+key, v)
		}
	case []any:
		for i, v := range value {
			flatten(fields, fmt.Sprintf("%s[%d]", path, i), v)
		}
	default:
		fields[path] = fmt.Sprint(value)
	}
}
