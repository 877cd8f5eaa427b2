package install

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// nodeWithGRPC returns the path of a command that runs Node.js with its gRPC libraries.
func nodeWithGRPC(t *testing.T) string {
	t.Helper()
	return prereq.Program(t, "node-grpc", "run the tests with make, on a machine that has npm or micromamba")
}

// installedProtos returns the include directory that scripts/install creates, from which all packages are made.
func installedProtos(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	shell(t, dir, `touch {managerd,ctl}{,.1.gz,.bash,.zsh,.fish}; '`+checkout(t)+`/scripts/install' "$PWD" "$PWD" "$PWD/root" /usr`)
	return filepath.Join(dir, "root/usr/share/holdfast/proto")
}

// All files of the API compile from one include directory, in the checkout and in an installation.
func TestProtosCompile(t *testing.T) {
	node, root := nodeWithGRPC(t), checkout(t)
	files := strings.Fields(shell(t, root, `find api -name '*.proto' -printf 'holdfast/%p\n'`))
	if len(files) == 0 {
		t.Fatal("found no .proto files")
	}
	const load = `const [include, ...files] = process.argv.slice(1);
		require('@grpc/proto-loader').loadSync(files, { includeDirs: [include] });`
	installed := installedProtos(t)
	for _, include := range []string{filepath.Join(root, "proto"), installed} {
		cmd := exec.CommandContext(t.Context(), node, append([]string{"-e", load, include}, files...)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", include, err, out)
		}
	}
	if others := shell(t, installed, `find . -type l -o -type f ! -name '*.proto'`); others != "" {
		t.Errorf("the installation has links or other files:\n%s", others)
	}
}

// TestNodeProgram runs the program of docs/program/other-languages.md, and expects the output that the page shows.
func TestNodeProgram(t *testing.T) {
	node := nodeWithGRPC(t)
	program, want := nodeGuide(t)
	c, got, warnings := runNode(t, node, program, len(want))
	if strings.Join(got, "\n") != strings.Join(want, "\n") || strings.Contains(warnings, "type URL") {
		t.Errorf("got %q, want %q; the errors are:\n%s", got, want, warnings)
	}
	if r := c.Ctl("resource", "ls"); !strings.Contains(r.Out, `{"color":"red"}`) {
		t.Errorf("ctl prints %+v", r)
	}
}

// The guide warns of this mistake. Its author gets a warning, and can see and repair the value with ctl.
func TestNodeProgramWithoutTypeURL(t *testing.T) {
	node := nodeWithGRPC(t)
	program, want := nodeGuide(t)
	c, _, warnings := runNode(t, node, strings.Replace(program, "type_url", "typeUrl", 1), len(want))
	if !strings.Contains(warnings, "resource widget/door: payload is JSON, but has no type URL") {
		t.Errorf("the warnings are:\n%s", warnings)
	}
	if r := c.Ctl("resource", "ls"); !strings.Contains(r.Out, `{"color":"red"}`) {
		t.Errorf("ctl resource ls prints %+v", r)
	}
	shown := c.Ctl("resource", "inspect", "widget/door", "-o", "json")
	if !strings.Contains(shown.Out, `"color"`) || !strings.Contains(shown.Out, `"payload"`) {
		t.Fatalf("ctl resource inspect must print the value, and keep the payload for scripts: %+v", shown)
	}
	if r := c.CtlInput(shown.Out, "resource", "apply", "-f", "-"); r.Code != 0 {
		t.Fatalf("ctl resource apply: %+v", r)
	}
	shown = c.Ctl("resource", "inspect", "widget/door", "-o", "json")
	if !strings.Contains(shown.Out, `"color"`) || strings.Contains(shown.Out, `"payload"`) {
		t.Errorf("after the repair, ctl prints %+v", shown)
	}
}

// nodeGuide returns the program in the guide, and the lines of its output.
func nodeGuide(t *testing.T) (program string, output []string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(checkout(t), "docs", "program", "other-languages.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "\n## gRPC")
	found := regexp.MustCompile("(?s)```js\n(.*?)```.*\\$ node [^\n]*\n(.*?)\n```").FindStringSubmatch(section)
	if found == nil {
		t.Fatal("the guide has no program with its output")
	}
	return found[1], strings.Split(found[2], "\n")
}

// runNode runs a program against a new cluster, and stops it after some lines of output.
func runNode(t *testing.T, node, program string, lines int) (c *testcluster.Cluster, stdout []string, stderr string) {
	t.Helper()
	c, dir := testcluster.New(t, 1), t.TempDir()
	issueAsIn(t, "program/other-languages.md", c, dir)
	if err := os.WriteFile(filepath.Join(dir, "widgets.js"), []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	var errs strings.Builder
	include := filepath.Join(checkout(t), "proto")
	cmd := exec.CommandContext(testcluster.Context(t, 2*time.Minute), node, "widgets.js", c.Members[0].Remote, include)
	cmd.Dir, cmd.Stderr = dir, &errs
	cmd.Env = append(os.Environ(), "no_grpc_proxy=127.0.0.1") // the library would use the machine's proxy, also for loopback
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	for scanner := bufio.NewScanner(out); len(stdout) < lines && scanner.Scan(); {
		stdout = append(stdout, scanner.Text())
	}
	_, _ = cmd.Process.Kill(), cmd.Wait() // the program watches until it is stopped, so only its output tells whether it works
	if len(stdout) < lines {
		t.Fatalf("the program has ended after %q:\n%s", stdout, &errs)
	}
	return c, stdout, errs.String()
}
