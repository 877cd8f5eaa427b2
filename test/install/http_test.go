package install

import (
	"bufio"
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const httpGuide = "program/other-languages.md"

func needCurl(t *testing.T) {
	t.Helper()
	prereq.Program(t, "curl", "run the tests with make, on a machine that has micromamba")
	for _, name := range []string{"no_proxy", "NO_PROXY"} {
		t.Setenv(name, "*")
	}
}

// example is a command of a guide, with the lines that it prints.
type example struct {
	command string
	output  []string
}

// examples returns the commands in the console blocks of a text.
func examples(text string) (all []example) {
	for _, block := range regexp.MustCompile("(?s)```console\n(.*?)\n```").FindAllStringSubmatch(text, -1) {
		for line := range strings.SplitSeq(block[1], "\n") {
			if command, isCommand := strings.CutPrefix(line, "$ "); isCommand {
				all = append(all, example{command: command})
			} else {
				all[len(all)-1].output = append(all[len(all)-1].output, line)
			}
		}
	}
	return all
}

// firstLines runs a script until it has printed some lines, since a watch does not end.
func firstLines(t *testing.T, script string, n int) (lines []string) {
	t.Helper()
	cmd := exec.CommandContext(testcluster.Context(t, testcluster.Timeout), "bash", "-eu", "-c", script)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	for scanner := bufio.NewScanner(out); len(lines) < n && scanner.Scan(); {
		lines = append(lines, scanner.Text())
	}
	_, _ = cmd.Cancel(), cmd.Wait() // only the output tells whether it works
	return lines
}

// TestCurlGuide runs the commands of the guide against managerd dev, and expects the output that the page shows.
func TestCurlGuide(t *testing.T) {
	needCurl(t)
	t.Setenv("HOME", testcluster.ShortDir(t))
	t.Setenv("XDG_STATE_HOME", "")
	dev := testcluster.Start(t, "dev", "dev")
	var suggested string
	testcluster.Wait(t, "managerd dev", func(context.Context) error {
		if suggested = regexp.MustCompile(`curl .*\n`).FindString(dev.Stdout()); suggested == "" {
			return errors.New(dev.Stdout() + dev.Stderr())
		}
		return nil
	})
	if out := shell(t, t.TempDir(), suggested); !strings.Contains(out, `"value":"hello"`) {
		t.Errorf("%s prints %s", suggested, out)
	}

	page, _, _ := strings.Cut(shell(t, checkout(t), "cat docs/"+httpGuide), "\n## gRPC")
	all := examples(page)
	if len(all) == 0 {
		t.Fatal("the guide has no commands")
	}
	// The revisions of the page stand for those of this cluster. Times and users differ, too.
	shown := regexp.MustCompile(`("version":"|"revision":"|id: |at version |If-Match: "|after=|Key: )(\d+)`)
	varying := regexp.MustCompile(shown.String() + `|"at":"[^"]+"|"actor":"[^"]+"`)
	actual, definitions := map[string]string{}, ""
	for _, e := range all {
		if len(e.output) == 0 {
			definitions += e.command + "\n"
			continue
		}
		command := shown.ReplaceAllStringFunc(e.command, func(text string) string {
			parts := shown.FindStringSubmatch(text)
			return parts[1] + actual[parts[2]]
		})
		got, want := strings.Join(firstLines(t, definitions+command, len(e.output)), "\n"), strings.Join(e.output, "\n")
		if varying.ReplaceAllString(got, "$1") != varying.ReplaceAllString(want, "$1") {
			t.Fatalf("%s prints\n%s\nbut the guide shows\n%s", command, got, want)
		}
		found := shown.FindAllStringSubmatch(got, -1)
		for i, parts := range shown.FindAllStringSubmatch(want, -1) {
			if actual[parts[2]] == "" {
				actual[parts[2]] = found[i][2]
			}
		}
	}
}

// TestCurlWithCertificate runs the guide's commands for a cluster, and its program for Node.js.
func TestCurlWithCertificate(t *testing.T) {
	needCurl(t)
	c, dir, addr := testcluster.Empty(t), t.TempDir(), testcluster.ReservePort(t)
	m := c.Add()
	m.Args = []string{"--listen-http-api", "tcp://" + addr}
	m.Start()
	issueAsIn(t, httpGuide, c, dir)
	parts := regexp.MustCompile(`(?m)^(curl .* https://)[^/]+(/.*)$`).FindStringSubmatch(shell(t, checkout(t), "cat docs/"+httpGuide))
	if parts == nil {
		t.Fatal("the guide does not call a cluster")
	}
	if out := shell(t, dir, parts[1]+addr+parts[2]); !strings.Contains(out, `"items":[]`) {
		t.Errorf("curl prints %s", out)
	}

	t.Run("node", func(t *testing.T) {
		node := prereq.Program(t, "node-http", "run the tests with make, on a machine that has npm or micromamba")
		page := shell(t, checkout(t), "cat docs/"+httpGuide)
		program := regexp.MustCompile("(?s)```js\n([^`]*node:https.*?https://)[^/]+(/.*?)```").FindStringSubmatch(page)
		if program == nil {
			t.Fatal("the guide has no program that uses node:https")
		}

		if err := os.WriteFile(filepath.Join(dir, "list.js"), []byte(program[1]+addr+program[2]), 0o600); err != nil {
			t.Fatal(err)
		}
		if out := shell(t, dir, "'"+node+"' list.js"); !strings.Contains(out, `"items":[]`) {
			t.Errorf("the program prints %s", out)
		}
	})
}

// TestGeneratedClient generates a client from the description that a manager serves, compiles a program against it, and runs that.
func TestGeneratedClient(t *testing.T) {
	prereq.Long(t)
	needCurl(t)
	node := prereq.Program(t, "node-http", "run the tests with make, on a machine that has npm or micromamba")
	c, dir := testcluster.Empty(t), testcluster.ShortDir(t)
	m, socket := c.Add(), filepath.Join(dir, "http.sock")
	m.Args = []string{"--listen-http-api", "unix://" + socket}
	m.Start()
	// Node's fetch cannot reach a Unix socket without another library.
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", "localhost" },
		Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", socket)
		}},
	})
	defer proxy.Close()
	program, err := os.ReadFile("testdata/generated_client.ts")
	if err == nil {
		err = os.WriteFile(filepath.Join(dir, "main.ts"), program, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	shell(t, dir, `node() { '`+node+`' "$@"; }
		ln -s "$(node -p process.env.NODE_PATH)" node_modules
		curl -fsS -o openapi.json `+proxy.URL+`/v1/openapi.json
		REDOCLY_TELEMETRY=off node node_modules/openapi-typescript/bin/cli.js openapi.json -o api.d.ts
		node node_modules/typescript/bin/tsc --strict --skipLibCheck --target es2022 --module node16 main.ts`)
	const want = `put 201 floor/1/door
patch {"color":"red","open":true}
stale 412 OUT_OF_SEQUENCE
past {"color":"red"}
list floor/1/door
history update,create
renew 1h0m0s
watch text/event-stream; charset=utf-8
transaction log
delete 204
`
	if got := shell(t, dir, `'`+node+`' main.js `+proxy.URL); got != want {
		t.Errorf("the program prints\n%s\nwant\n%s", got, want)
	}
}
