package command

import (
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"holdfast/cmd/ctl/internal/command/contexts"
	"holdfast/internal/ca"
	"holdfast/internal/cli"
)

func TestWithPort(t *testing.T) {
	for addr, want := range map[string]string{
		"m1": "m1:2377", "m1:4000": "m1:4000", "fd00::1": "[fd00::1]:2377", "[fd00::1]": "[fd00::1]:2377", "[fd00::1]:1": "[fd00::1]:1",
	} {
		if got := withPort(addr); got != want {
			t.Errorf("%s: got %s, want %s", addr, got, want)
		}
	}
}

func TestVariablesChooseTheCluster(t *testing.T) {
	const pem = "-----BEGIN CERTIFICATE-----\r\nabc\r\n"
	got, err := (&Env{Environ: []string{"CTL_CERT=" + pem}}).givenCertificate()
	if err != nil || string(got) != strings.ReplaceAll(pem, "\r", "") {
		t.Errorf("the certificate in the variable is %q, %v", got, err)
	}
	for want, environ := range map[string][]string{
		"is required to connect to m1:2377": {"CTL_ADDR=m1"},
		"are both set":                      {"CTL_ADDR=m1", "CTL_SOCKET=unix:///a"},
	} {
		if _, _, err := (&Env{Environ: environ}).target(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: got %v, want %q", environ, err, want)
		}
	}
}

// An expired certificate has the exit code of a revoked one, wherever it comes from. No connection is made.
func TestExitCodeOfUnusableCertificate(t *testing.T) {
	then := time.Now().Add(-48 * time.Hour)
	root, err := ca.NewRoot(then)
	if err != nil {
		t.Fatal(err)
	}
	expired, err := root.NewBundle(ca.Identity{Name: "ci", Role: ca.Admin, Cluster: "c"}, ca.Life(then, time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]int{string(expired.Encode()): cli.ExitNotAllowed, string(expired.Key): cli.ExitUsage} {
		inContext := &Env{Environ: []string{"CTL_CONTEXT=prod", "XDG_CONFIG_HOME=" + t.TempDir()}}
		if err := inContext.Contexts().Save(contexts.Context{Name: "prod", Addrs: []string{"127.0.0.1:1"}, Certificate: text}); err != nil {
			t.Fatal(err)
		}
		for _, env := range []*Env{inContext, {Environ: []string{"CTL_ADDR=127.0.0.1:1", "CTL_CERT=" + text}}} {
			cmd := &cobra.Command{}
			cmd.SetContext(t.Context())
			if err := env.run(cmd, 0, nil, nil, nil); cli.ExitCode(err) != want || !strings.Contains(err.Error(), "certificate") {
				t.Errorf("%s: exit code %d, want %d: %v", env.Environ[0], cli.ExitCode(err), want, err)
			}
		}
	}
}
