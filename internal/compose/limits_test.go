package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	gogo "github.com/gogo/protobuf/types"

	"holdfast/api"
)

func TestLimits(t *testing.T) {
	const file = "services: {db: {image: a, deploy: {labels: {holdfast.replace-after: never, holdfast.start-deadline: 1h, holdfast.progress-deadline: 5m}}}}"
	result, err := Load(t.Context(), Options{Files: []string{"-"}, Stack: "s", Stdin: strings.NewReader(file)})
	if err != nil {
		t.Fatal(err)
	}
	spec := &result.Request.Services[0]
	update := &api.UpdateConfig{Parallelism: 1, ProgressDeadline: gogo.DurationProto(5 * time.Minute)}
	if !spec.NodeLoss.GetWait() || spec.StartDeadline.GetSeconds() != 3600 || !spec.Update.Equal(update) {
		t.Errorf("got %v, %v, %v", spec.NodeLoss, spec.StartDeadline, spec.Update)
	}
}

func TestBounds(t *testing.T) {
	nested := func(n int) string {
		return "services: {a: {image: x}}\nx-a: " + strings.Repeat("[", n) + "1" + strings.Repeat("]", n)
	}
	chain := "services: {a: {image: x}}\nx-0: &a0 [1]\n"
	for i := range 200 {
		chain += fmt.Sprintf("x-%d: &a%[1]d [*a%d]\n", i+1, i)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "deep.yml"), []byte(nested(9000)), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ file, want string }{
		"at the limit":    {nested(maxDepth - 1), ""},
		"deep":            {nested(9000), "nested more than 100"},
		"through anchors": {chain, "nested more than 100"},
		"second document": {"services: {}\n---\n" + nested(9000), "nested more than 100"},
		"included":        {"include: [{path: [deep.yml]}]", "deep.yml: the file is nested"},
		"extended":        {"services: {b: {extends: {file: deep.yml, service: a}}}", "deep.yml: the file is nested"},
		"ports":           {`services: {a: {image: x, ports: ["20000-65535:20000-65535/udp"]}}`, "line 1: a service can publish at most 20000"},
	} {
		_, err := Load(t.Context(), Options{Files: []string{"-"}, Dir: dir, Stack: "s", Stdin: strings.NewReader(c.file)})
		if (err != nil) != (c.want != "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
