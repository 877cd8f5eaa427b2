package stacks_test

import (
	"cmp"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/client"
	"holdfast/test/testcluster"
)

var update = flag.Bool("update", false, "rewrite the transcripts in testdata")

func TestMain(m *testing.M) { os.Exit(testcluster.Run(m)) }

// session runs ctl against a cluster, with files in a folder of its own, and can record a transcript.
type session struct {
	t       testing.TB
	cluster *testcluster.Cluster
	client  *client.Client
	dir     string
	socket  string // sockets for ctl; empty: those of all running members
	text    strings.Builder
	// names has "kind name" for each object seen so far, by ID.
	names map[string]string
	// random has the replacement in the transcript for each object name that ends in random characters.
	random map[string]string
}

func newSession(t testing.TB, c *testcluster.Cluster) *session {
	t.Helper()
	return &session{t: t, cluster: c, client: c.Client(), dir: t.TempDir(), names: map[string]string{}, random: map[string]string{}}
}

// write writes a file in the session's folder and returns its path.
func (s *session) write(name, content string) string {
	s.t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// run runs ctl and checks its exit code.
func (s *session) run(code int, args ...string) testcluster.Result {
	s.t.Helper()
	return s.input(code, "", args...)
}

// input is like run, with a standard input.
func (s *session) input(code int, stdin string, args ...string) testcluster.Result {
	s.t.Helper()
	if s.socket != "" {
		args = append([]string{"--socket", s.socket}, args...)
	}
	r := s.cluster.CtlInput(stdin, args...)
	if r.Code != code {
		s.t.Fatalf("ctl %s: exit code %d, want %d\n%s%s", strings.Join(args, " "), r.Code, code, r.Out, r.Err)
	}
	return r
}

// show is like run, and adds the command and its output to the transcript.
func (s *session) show(code int, args ...string) testcluster.Result {
	s.t.Helper()
	r := s.run(code, args...)
	s.objects() // updates the names
	s.text.WriteString("$ ctl " + s.normalize(strings.Join(args, " ")) + "\n")
	out := r.Out
	if args[1] == "ls" || args[1] == "services" {
		out = sortRows(withoutNotes(out))
	}
	s.text.WriteString(s.normalize(out))
	for line := range strings.Lines(s.normalize(r.Err)) {
		s.text.WriteString("! " + line)
	}
	s.text.WriteString("\n")
	return r
}

// note adds a heading to the transcript.
func (s *session) note(text string) { s.text.WriteString("# " + text + "\n\n") }

// golden compares the transcript with a golden file.
func (s *session) golden(name string) {
	s.t.Helper()
	path := filepath.Join("testdata", name+".golden")
	got := strings.TrimRight(s.text.String(), "\n") + "\n"
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			s.t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		s.t.Fatal(err)
	}
	if diff := gocmp.Diff(string(want), got); diff != "" {
		s.t.Errorf("%s differs (-want +got); -update rewrites it\n%s", path, diff)
	}
}

// withoutNotes removes the last column of a table of services, which says how far the controllers are at this moment.
func withoutNotes(table string) string {
	column := strings.Index(table, " NOTE\n")
	if column < 0 {
		return table
	}
	lines := strings.Split(table, "\n")
	for i, line := range lines {
		lines[i] = line[:min(column, len(line))]
	}
	return strings.Join(lines, "\n")
}

// sortRows sorts a table below its header, ignoring IDs. ctl sorts by ID, which differs in each run.
func sortRows(table string) string {
	lines := strings.SplitAfter(table, "\n")
	slices.SortFunc(lines[1:], func(a, b string) int {
		return strings.Compare(idPattern.ReplaceAllString(a, ""), idPattern.ReplaceAllString(b, ""))
	})
	return strings.Join(lines, "")
}

var (
	idPattern       = regexp.MustCompile(`\b[0-9a-z]{25}\b`)
	quotedIDPattern = regexp.MustCompile(`"[0-9a-z]{25}"`)
	agePattern      = regexp.MustCompile(`(?m) \d+[smhd]$`)
	stackAgePattern = regexp.MustCompile(`(?m) \d+[smhd] {3,}(down|no tasks)$`)
	timePattern     = regexp.MustCompile(`\b\d{4}-\d\d-\d\dT[\d:.]+Z`)
	indexPattern    = regexp.MustCompile(`"(index|since)": "\d+"`)
	revisionPattern = regexp.MustCompile(`\brevision \d+`)
	// These match the metadata of an object that is printed alone, and of one in an array. The transcript
	// keeps its generation.
	metaPattern       = regexp.MustCompile(`(?ms)^  "meta": \{$.*?"generation": "(\d+)",$.*?^  \},$`)
	nestedMetaPattern = regexp.MustCompile(`(?ms)^    "meta": \{$.*?"generation": "(\d+)",$.*?^    \},$`)
	// These match the fields of such objects that depend on how far the controllers are, or on the order of IDs.
	statusPattern       = regexp.MustCompile(`(?s),\n  ` + statusFields + `.*?\n  \}`)
	nestedStatusPattern = regexp.MustCompile(`(?s),\n    ` + statusFields + `.*?\n    \}`)
)

const statusFields = `"(updateStatus|endpoint|driverState|ipam)": \{\n`

// normalize replaces everything that differs from one run to the next. In tables, the replacement has the
// same width.
func (s *session) normalize(text string) string {
	text = strings.ReplaceAll(text, s.dir+string(filepath.Separator), "")
	for name, shown := range s.random {
		text = strings.ReplaceAll(text, name, shown)
	}
	if strings.HasPrefix(text, "[") {
		text = nestedStatusPattern.ReplaceAllString(text, "")
	} else {
		text = statusPattern.ReplaceAllString(text, "")
	}
	text = metaPattern.ReplaceAllString(text, `  "meta": "generation $1",`)
	text = nestedMetaPattern.ReplaceAllString(text, `    "meta": "generation $1",`)
	text = quotedIDPattern.ReplaceAllStringFunc(text, func(id string) string {
		if name, ok := s.names[strings.Trim(id, `"`)]; ok {
			return `"<` + name + `>"`
		}
		return `"<ID>"`
	})
	text = idPattern.ReplaceAllString(text, fmt.Sprintf("%-25s", "ID"))
	text = agePattern.ReplaceAllString(text, " AGE")
	text = stackAgePattern.ReplaceAllString(text, " AGE   $1")
	text = timePattern.ReplaceAllString(text, fmt.Sprintf("%-20s", "TIME"))
	text = indexPattern.ReplaceAllString(text, `"$1": "R"`)
	text = revisionPattern.ReplaceAllString(text, "revision R")
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRight(line, " ")
	}
	return strings.Join(lines, "\n")
}

// object identifies a stored object and its spec. It leaves out what the controllers change whenever they get to it.
type object struct {
	Name, ID, Stack     string
	Own                 string // name of a secret or config inside its stack, which a newer one may have now
	Created, Generation uint64
	Digest              string // of the encoded spec
}

// kinds returns the kinds of object that stacks contain, as ctl names them.
func kinds() []string { return []string{"service", "network", "secret", "config"} }

// stackName is the label with the name of a secret or config inside its stack.
const stackName = "holdfast.stack.name"

// objects returns all objects of the kinds that stacks contain, in a stack or not, by "kind name". It leaves out the
// networks that every cluster has.
func (s *session) objects() map[string]object {
	s.t.Helper()
	ctx := testcluster.Context(s.t, testcluster.Timeout)
	all := map[string]object{}
	for _, kind := range kinds() {
		number := holdfast.Kind_value["KIND_"+strings.ToUpper(kind)]
		for o, err := range s.client.List(ctx, holdfast.Kind(number), holdfast.Selector{}) {
			if err != nil {
				s.t.Fatal(err)
			}
			inner := o.Value()
			data, err := specOf(inner).Marshal()
			if err != nil {
				s.t.Fatal(err)
			}
			meta, annotations := inner.GetMeta(), specOf(inner).GetAnnotations()
			own := cmp.Or(annotations.Labels[stackName], annotations.Name)
			if own != annotations.Name {
				s.random[annotations.Name] = own + "-RANDOM......"
			}
			s.names[inner.GetID()] = kind + " " + own
			if fromInit := meta.CreatedVersion.Index == 1; fromInit {
				continue
			}
			all[kind+" "+annotations.Name] = object{
				Name: annotations.Name, Own: own, ID: inner.GetID(), Stack: annotations.Labels["com.docker.stack.namespace"],
				Created: meta.CreatedVersion.Index, Generation: meta.Generation,
				Digest: fmt.Sprintf("%x", sha256.Sum256(data)),
			}
		}
	}
	return all
}

// get returns an object by ID or by name.
func (s *session) get(kind holdfast.Kind, id, name string) *holdfast.Object {
	s.t.Helper()
	ctx := testcluster.Context(s.t, testcluster.Timeout)
	r, err := s.client.Objects().Get(ctx, &holdfast.GetRequest{Kind: kind, ID: id, Name: name})
	if err != nil {
		s.t.Fatal(err)
	}
	return r.Object
}

// container returns the container spec of a service.
func (s *session) container(service string) *api.ContainerSpec {
	s.t.Helper()
	return s.get(holdfast.Kind_KIND_SERVICE, "", service).GetService().Spec.Task.GetContainer()
}

// data returns the data of a config that a service refers to.
func (s *session) data(given *api.ConfigReference) []byte {
	s.t.Helper()
	return s.get(holdfast.Kind_KIND_CONFIG, given.ConfigID, "").GetConfig().Spec.Data
}

type spec interface {
	GetAnnotations() api.Annotations
	Marshal() ([]byte, error)
}

func specOf(o any) spec {
	switch o := o.(type) {
	case *api.Service:
		return &o.Spec
	case *api.Network:
		return &o.Spec
	case *api.Secret:
		return &o.Spec
	case *api.Config:
		return &o.Spec
	}
	return nil
}

// nothingLeft checks that no objects and no releases of stacks remain.
func (s *session) nothingLeft() {
	s.t.Helper()
	if left := s.objects(); len(left) > 0 {
		s.t.Fatalf("objects remain: %v", left)
	}
	stacks, err := s.client.Stacks().List(testcluster.Context(s.t, testcluster.Timeout), &holdfast.ListStacksRequest{})
	if err != nil || len(stacks.Stacks) > 0 {
		s.t.Fatalf("stacks remain: %v, %v", stacks, err)
	}
}

// inStack returns the objects that belong to a stack, or to none if stack is empty.
func inStack(stack string, all map[string]object) map[string]object {
	found := maps.Clone(all)
	maps.DeleteFunc(found, func(_ string, o object) bool { return o.Stack != stack })
	return found
}

// wantSame checks that objects have not changed. what names the action in between.
func (s *session) wantSame(what string, before, after map[string]object) {
	s.t.Helper()
	if diff := gocmp.Diff(before, after); diff != "" {
		s.t.Errorf("%s changed objects (-before +after)\n%s", what, diff)
	}
}

// says checks that a text contains all parts.
func (s *session) says(text string, parts ...string) {
	s.t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			s.t.Errorf("%q is not in\n%s", part, text)
		}
	}
}

// revision returns the cluster's newest revision.
func (s *session) revision() uint64 {
	s.t.Helper()
	status, err := s.client.Cluster().Status(testcluster.Context(s.t, testcluster.Timeout), &holdfast.StatusRequest{})
	if err != nil {
		s.t.Fatal(err)
	}
	return status.Revision
}

// unchanged checks that do changes no objects and creates no revision. The controllers may still be busy with an earlier change, so
// it repeats do until the revision stands still.
func (s *session) unchanged(what string, do func()) {
	s.t.Helper()
	testcluster.Wait(s.t, what+" to create no revision", func(context.Context) error {
		objects, before := s.objects(), s.revision()
		do()
		after := s.revision()
		s.wantSame(what, objects, s.objects())
		if before != after {
			return fmt.Errorf("the revision went from %d to %d", before, after)
		}
		return nil
	})
}
