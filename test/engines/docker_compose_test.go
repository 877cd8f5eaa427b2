package engines

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/gogo/protobuf/proto"
	"github.com/google/go-cmp/cmp"

	"holdfast/api/holdfast"
	"holdfast/internal/apijson"
	"holdfast/internal/descriptors"
	"holdfast/internal/testinput"
	"holdfast/test/testcluster"
)

// TestDockerCompose deploys published applications with the docker CLI and with ctl, and compares what is stored.
func TestDockerCompose(t *testing.T) {
	applications := []string{"voting-app.yml", "shop-app.yml", "ghost.yml", "traefik-public.yml", "todo-list/v5.yml"}
	numbers := "numbers/docker-compose.yml"
	for file := range strings.FieldsSeq("prod prod-healthcheck v2 prod-update-config v3 prod-rollback-config v5-bad v5") {
		numbers += " -c numbers/" + file + ".yml"
		applications = append(applications, numbers)
	}
	withEachCLI(t, func(t *testing.T, cli string) {
		inputs := testinput.Path(t, "inputs")
		w := newWalk(t, cli, 0)
		if err := os.CopyFS(w.dir, os.DirFS(inputs)); err != nil {
			t.Fatal(err)
		}
		w.write("secret-ghost-db", "not a real password\n")
		w.run([]step{
			{works, `for s in postgres_password revprox_cert revprox_key staging_token todo-list-secret; do echo $s | ctl secret create $s -; done`, ``},
			{works, `echo text | ctl config create todo-list-config -; ctl network create proxy; ctl network create docker_socket_proxy`, ``},
		})
		external := w.specs()
		deployed := func(tool, flags string) map[string]string {
			w.run([]step{{works, `USERS='admin:$apr1$abc' DOMAIN=example.org ` + tool + ` stack deploy ` + flags + ` app`, `service app_`}})
			specs := w.specs()
			w.run([]step{{works, tool + ` stack rm app`, `app_`}})
			if diff := cmp.Diff(external, w.specs()); diff != "" || len(specs) <= len(external) {
				t.Fatalf("%s with %s has stored %d fields, and left these:\n%s", tool, flags, len(specs)-len(external), diff)
			}
			return specs
		}
		for _, files := range applications {
			if diff := cmp.Diff(deployed("docker", "-c "+files), deployed("ctl", "--detach -c "+files)); diff != "" {
				t.Errorf("%s (-docker +ctl):\n%s", files, diff)
			}
		}
	})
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
			data, err := apijson.New(files).Marshal(o.Value().(proto.Message))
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
