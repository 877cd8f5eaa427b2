package stacks_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/testsupport/testinput"
	"holdfast/test/testcluster"
)

// application is a set of Compose files and how the tests use it.
type application struct {
	name  string
	files []string // for testinput.Compose
	env   map[string]string
	extra map[string]string // contents of other files in the same folder, by name
	// external has the objects that must exist before the deployment, as "kind name".
	external []string
	// later has files that are added one after another, each for a new version.
	later []string
	// change is another Compose file, and changed is the only service that it updates.
	change, changed string
}

// library is the application that every clone has.
func library() application {
	return application{
		name:     "library",
		files:    []string{"own/library.yml"},
		env:      map[string]string{"DOMAIN": "example.org"},
		extra:    map[string]string{"db-password": "not a real password\n"},
		external: []string{"network proxy", "config opening-hours", "secret mail-token"},
		later:    []string{"own/library-v2.yml"},
		change:   "services: {catalog: {image: 'town/catalog:3', ports: ['8443:443']}}",
		changed:  "app_catalog",
	}
}

func applications() []application { return append([]application{library()}, published()...) }

func published() []application {
	return []application{
		{
			name:    "voting-app",
			files:   []string{"voting-app.yml"},
			change:  "services: {vote: {ports: !override ['9090:80'], deploy: {replicas: 5}}}",
			changed: "app_vote",
		},
		{
			name:  "shop-app",
			files: []string{"shop-app.yml"},
			external: []string{
				"secret postgres_password", "secret revprox_cert", "secret revprox_key", "secret staging_token",
			},
			change:  "services: {visualizer: {image: 'dockersamples/visualizer:2', ports: ['8002:8082']}}",
			changed: "app_visualizer",
		},
		{
			name:     "ghost",
			files:    []string{"ghost.yml"},
			extra:    map[string]string{"secret-ghost-db": "not a real password\n"},
			external: []string{"network proxy"},
			change:   "services: {ghost: {image: 'ghost:5-alpine'}}",
			changed:  "app_ghost",
		},
		{
			name:     "traefik-public",
			files:    []string{"traefik-public.yml"},
			env:      map[string]string{"USERS": "admin:$apr1$abc", "DOMAIN": "traefik.example.org"},
			external: []string{"network docker_socket_proxy"},
			change:   "services: {traefik_ingress: {deploy: {replicas: 1}}}",
			changed:  "app_traefik_ingress",
		},
		{
			name:     "todo-list-v5",
			files:    []string{"todo-list/v5.yml"},
			external: []string{"config todo-list-config", "secret todo-list-secret"},
			change:   "services: {todo-db: {image: 'diamol/postgres:12', volumes: ['todo-db-data:/data:ro']}}",
			changed:  "app_todo-db",
		},
		{
			name:  "numbers",
			files: []string{"numbers/docker-compose.yml", "numbers/prod.yml"},
			later: []string{
				"numbers/prod-healthcheck.yml", "numbers/v2.yml", "numbers/prod-update-config.yml", "numbers/v3.yml",
				"numbers/prod-rollback-config.yml", "numbers/v5-bad.yml", "numbers/v5.yml",
			},
			change:  "services: {numbers-api: {image: 'diamol/ch14-numbers-api:v6', environment: [Broken=true]}}",
			changed: "app_numbers-api",
		},
	}
}

// TestRealInputs deploys the applications, one at a time.
func TestRealInputs(t *testing.T) {
	c := testcluster.New(t, 3)
	for _, app := range applications() {
		t.Run(app.name, func(t *testing.T) {
			for key, value := range app.env {
				t.Setenv(key, value)
			}
			s := newSession(t, c)
			if app.name == "numbers" {
				s.deployVersions(app)
			} else {
				s.deployChanged(app)
			}
			s.golden(app.name)
		})
	}
}

// deployChanged deploys an application unchanged, and then with its change.
func (s *session) deployChanged(app application) {
	s.t.Helper()
	deploy := append([]string{"stack", "deploy"}, s.copyInputs(app)...)
	s.refuseMissing(app, deploy)
	s.createExternal(app)
	externals := s.objects()
	s.deployReal(app, deploy)
	s.changeReal(app, deploy)
	s.removeReal(app, externals)
	s.removeExternal(app)
}

// copyInputs copies an application's files into the session's folder and returns the flags that name them.
func (s *session) copyInputs(app application) []string {
	s.t.Helper()
	flags := s.copyFiles(app.files...)
	for name, content := range app.extra {
		s.write(name, content)
	}
	return flags
}

// copyFiles copies Compose files into the session's folder and returns the flags that name them.
func (s *session) copyFiles(files ...string) []string {
	s.t.Helper()
	var flags []string
	for _, f := range files {
		flags = append(flags, "-c", s.write(filepath.Base(f), testinput.Compose(s.t, f)))
	}
	return flags
}

// refuseMissing checks that a deployment is refused while the external objects are missing.
func (s *session) refuseMissing(app application, deploy []string) {
	s.t.Helper()
	if len(app.external) == 0 {
		return
	}
	s.note("Before the external objects are there")
	s.unchanged("a deployment that is refused", func() {
		r := s.run(1, append(deploy, "app")...)
		for _, o := range app.external {
			kind, name, _ := strings.Cut(o, " ")
			s.says(r.Err, kind+` "`+name+`" is external and does not exist`)
		}
	})
	s.show(1, append(deploy, "app")...)
	if n := len(s.objects()); n > 0 {
		s.t.Fatalf("a refused deployment created %d objects", n)
	}
}

func (s *session) createExternal(app application) {
	s.t.Helper()
	for _, o := range app.external {
		kind, name, _ := strings.Cut(o, " ")
		if kind == "network" {
			s.run(0, "network", "create", name)
			continue
		}
		s.input(0, "the data of "+name, kind, "create", name, "-")
	}
}

func (s *session) removeExternal(app application) {
	s.t.Helper()
	for _, o := range app.external {
		kind, name, _ := strings.Cut(o, " ")
		s.run(0, kind, "rm", name)
	}
}

// deployReal deploys an application twice. The second deployment must change nothing.
func (s *session) deployReal(app application, deploy []string) {
	s.t.Helper()
	s.note("Deployed")
	s.show(0, append(deploy, "app")...)
	s.showAll("app")
	s.unchanged("the second deployment", func() {
		r := s.run(0, append(deploy, "app")...)
		s.says(r.Err, "nothing to change\n")
		if strings.Count(r.Out, "\n") != 2 || !strings.HasPrefix(r.Out, "release 1\nrevision ") {
			s.t.Errorf("the second deployment printed %q", r.Out)
		}
	})
}

// showAll lists all objects and inspects those of a stack.
func (s *session) showAll(stack string) {
	s.t.Helper()
	s.show(0, "stack", "ls")
	s.show(0, "stack", "services", stack)
	all := s.objects()
	for _, kind := range kinds() {
		s.show(0, kind, "ls")
		var names []string
		for key, o := range inStack(stack, all) {
			if strings.HasPrefix(key, kind+" ") {
				names = append(names, o.Name)
			}
		}
		if len(names) > 0 {
			slices.Sort(names)
			s.show(0, append([]string{kind, "inspect"}, names...)...)
		}
	}
}

// changeReal deploys an application with its change, which must update one service only.
func (s *session) changeReal(app application, deploy []string) {
	s.t.Helper()
	s.note("Changed: " + app.change)
	before := s.objects()
	s.show(0, append(deploy, "-c", s.write("change.yml", app.change), "app")...)
	s.show(0, "stack", "services", "app")
	s.show(0, "service", "inspect", app.changed)
	after := s.objects()
	s.wantUpdated(before, after, "service "+app.changed)
	s.wantSame("the change of one service also", without(before, app.changed), without(after, app.changed))
}

func without(all map[string]object, service string) map[string]object {
	rest := map[string]object{}
	for key, o := range all {
		if key != "service "+service {
			rest[key] = o
		}
	}
	return rest
}

// wantUpdated checks that an object is the same one in a newer version.
func (s *session) wantUpdated(before, after map[string]object, key string) {
	s.t.Helper()
	a, b := before[key], after[key]
	if a.ID == "" || a.ID != b.ID || a.Created != b.Created || a.Generation >= b.Generation {
		s.t.Errorf("%s was not updated: before %+v, after %+v", key, a, b)
	}
}

// removeReal removes the stack and checks that the external objects have not changed.
func (s *session) removeReal(app application, externals map[string]object) {
	s.t.Helper()
	s.note("Removed")
	s.show(0, "stack", "rm", "app")
	s.wantSame("deploying and removing the stack", externals, s.objects())
	s.show(0, "stack", "ls")
	s.run(7, "stack", "services", "app")
	s.run(7, "stack", "rm", "app")
}

// TestUnsetVariables deploys an application without the environment variables that it needs.
func TestUnsetVariables(t *testing.T) {
	for _, key := range []string{"USERS", "DOMAIN"} {
		t.Setenv(key, "") // restores the variable after the test
		if err := os.Unsetenv(key); err != nil {
			t.Fatal(err)
		}
	}
	for _, app := range applications() {
		if len(app.env) == 0 {
			continue
		}
		t.Run(app.name, func(t *testing.T) {
			s := newSession(t, testcluster.New(t, 1))
			s.createExternal(app)
			deploy := append([]string{"stack", "deploy"}, s.copyInputs(app)...)
			s.show(2, append(deploy, "app")...)
			s.show(0, append(deploy, "--yes=unset-variables", "app")...)
			s.show(0, "service", "inspect", app.changed)
			s.golden(app.name + "-unset")
		})
	}
}

// deployVersions deploys the versions of an application one after another, each with one more file, like the
// book that they come from.
func (s *session) deployVersions(app application) {
	s.t.Helper()
	base := append([]string{"stack", "deploy"}, s.copyInputs(app)...)
	s.note("The first version")
	s.show(0, append(base, "app")...)
	s.showAll("app")
	first := s.objects()
	deploy := slices.Clone(base)
	for _, f := range app.later {
		s.note("With " + filepath.Base(f))
		deploy = append(deploy, s.copyFiles(f)...)
		s.show(0, append(deploy, "app")...)
		s.show(0, "stack", "services", "app")
		s.unchanged("the same files again", func() {
			s.says(s.run(0, append(deploy, "app")...).Err, "nothing to change\n")
		})
	}
	s.note("In the end")
	s.show(0, "service", "inspect", "app_numbers-api", "app_numbers-web")
	last := s.objects()
	s.wantUpdated(first, last, "service app_numbers-api")
	s.wantUpdated(first, last, "service app_numbers-web")
	s.wantSame("deploying the versions", ofKind("network", first), ofKind("network", last))

	s.note("Back to the first version")
	s.show(0, append(base, "app")...)
	s.show(0, "stack", "rm", "app")
	s.nothingLeft()
}

func ofKind(kind string, all map[string]object) map[string]object {
	found := map[string]object{}
	for key, o := range all {
		if strings.HasPrefix(key, kind+" ") {
			found[key] = o
		}
	}
	return found
}
