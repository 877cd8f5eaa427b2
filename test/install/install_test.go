package install

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

func TestMain(m *testing.M) { os.Exit(testcluster.Run(m)) }

func shell(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func checkout(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	return root
}

// issueAsIn runs the command of a page that creates a certificate with a scope of kinds. The command writes its files to dir.
func issueAsIn(t *testing.T, name string, c *testcluster.Cluster, dir string) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(checkout(t), "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	command := regexp.MustCompile(`(?m)^ctl cluster client-cert .*--write-kind .*$`).Find(page)
	if command == nil {
		t.Fatalf("%s creates no certificate with a scope", name)
	}
	testcluster.Wait(t, "a scoped certificate", func(ctx context.Context) error { // it needs the newest format
		cmd := c.CtlCommand(ctx, strings.Fields(string(command))[1:]...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", command, err, out)
		}
		return nil
	})
}

// TestMakeInstall installs the last commit from a clone.
func TestMakeInstall(t *testing.T) {
	prereq.Long(t)
	root, dir := checkout(t), t.TempDir()
	commit, err := exec.CommandContext(t.Context(), "git", "-C", root, "rev-parse", "HEAD").Output()
	prereq.Need(t, err, "use a clone of your own")
	out := shell(t, dir, `git clone -q --depth 1 'file://`+root+`' source
		make -s -C source install PGO=off DESTDIR="$PWD/staged root" PREFIX=/opt/hf >/dev/null
		rm -rf source; cd 'staged root/opt/hf'
		bin/ctl version; bin/managerd --version; grep ExecStart lib/systemd/system/*; zcat share/man/man1/*.gz | grep '^\.TH'
		bash -n share/bash-completion/completions/ctl; find share -type f`)
	for _, want := range []string{
		"   " + string(commit), "commit " + string(commit), "ExecStart=/opt/hf/bin/managerd follow", ".TH CTL 1", ".TH MANAGERD 1",
		"_ctl", "managerd.fish", "docs/operate/install.md",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}

	// The pages for contributors link to the source code, which is not installed.
	broken := shell(t, dir, `cd 'staged root/opt/hf/share/doc/holdfast/docs'
		for page in {deploy,operate,program,reference,swarm}/*.md; do
			for target in $(grep -oP '\]\(\K\.\./[^)#]+' "$page"); do [ -e "${page%/*}/$target" ] || echo "$page: $target"; done
		done`)
	if broken != "" {
		t.Errorf("the installed manual has broken links:\n%s", broken)
	}
}

// TestClientProgram builds the program of docs/program/store.md in a module of its own, with that page's commands, and runs it.
func TestClientProgram(t *testing.T) {
	prereq.Long(t)
	root, dir := checkout(t), t.TempDir()
	page, err := os.ReadFile(filepath.Join(root, "docs", "program", "store.md"))
	if err != nil {
		t.Fatal(err)
	}
	block := func(language string) string {
		return regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(string(page))[1]
	}
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(block("go")), 0o600); err != nil {
		t.Fatal(err)
	}
	shell(t, dir, strings.ReplaceAll(block("sh"), "../holdfast", "'"+root+"'"))
	c := testcluster.New(t, 1)
	ctl, socket := filepath.Join(testcluster.Binaries(t), "ctl"), "unix://"+c.Members[0].Socket
	out := shell(t, dir, "./widgets "+socket+"; "+ctl+" --socket "+socket+" resource history widget/door")
	if !strings.HasPrefix(out, "created red \nupdated blue sold\n") || !strings.Contains(out, "value.color") {
		t.Errorf("got %q", out)
	}
}

// TestExample builds the program in examples/tenants in a module of its own. It runs the program with its own managers, and then through a
// follower of another cluster, with the scoped certificate of docs/program/controllers.md.
func TestExample(t *testing.T) {
	prereq.Long(t)
	root, dir := checkout(t), t.TempDir()
	got := shell(t, dir, `cp '`+root+`'/{examples/tenants/*.go,go.sum} .
		{ go mod init example.com/tenants; go mod edit -require holdfast@v0.0.0 -replace holdfast='`+root+`'; go build -mod=mod; } 2>log ||
			{ cat log; exit 1; }
		./tenants 2>log || { cat log; exit 1; }`)
	const want = `cloud: created account acme
cloud: created server acme/shop
cloud: created snapshot acme/shop/first
acme is ready with [shop]
stopping the leading manager
deleting acme
cloud: destroyed snapshot acme/shop/first
cloud: destroyed server acme/shop
cloud: destroyed account acme
acme is gone
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}

	c := testcluster.New(t, 3)
	issueAsIn(t, "program/controllers.md", c, dir)
	got = shell(t, dir, "./tenants -cert tenants.pem "+c.Followers()[0].Remote+" 2>log || { cat log; exit 1; }")
	if want := strings.Replace(want, "stopping the leading manager\n", "", 1); got != want {
		t.Errorf("with a scope, got\n%s\nwant\n%s", got, want)
	}
	if r := c.Ctl("resource", "history", "tenant/acme"); !strings.Contains(r.Out, "tenants") {
		t.Errorf("the history does not name the certificate: %+v", r)
	}
}
