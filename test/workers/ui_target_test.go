package workers_test

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

// The title, the header and each confirmation name the cluster, and the context that ctl has really chosen.
func TestPageNamesItsCluster(t *testing.T) {
	t.Parallel()
	f := &fleet{Cluster: testcluster.New(t, 1), t: t}
	f.serve(0)
	var cluster struct{ ID string }
	if err := json.Unmarshal([]byte(f.Ctl("cluster", "inspect").Out), &cluster); err != nil {
		t.Fatal(err)
	}
	id := cluster.ID
	certificate, socket, remote := filepath.Join(t.TempDir(), "user.pem"), f.Members[0].Endpoint(), f.Members[0].Remote
	f.change("cluster", "client-cert", "--file", certificate, "user")
	home, program := "XDG_CONFIG_HOME="+t.TempDir(), filepath.Join(testcluster.Binaries(t), "ctl")
	for _, args := range [][]string{
		{"create", "--addr", remote, "--cert", certificate, "staging"},
		{"create", "--addr", remote, "--cert", certificate, "live"},
		{"use", "live"},
	} {
		p := testcluster.StartProgram(t, "/usr/bin/env", "ctl", append([]string{home, program, "context"}, args...)...)
		if code, err := p.WaitExit(testcluster.Timeout); code != 0 || err != nil {
			t.Fatalf("ctl context %v: exit code %d, %v: %s", args, code, err, p.Stderr())
		}
	}
	for name, c := range map[string]struct {
		command []string
		context string
	}{
		"the current context":  {[]string{program}, "live"},
		"a variable":           {[]string{"CTL_CONTEXT=staging", program}, "staging"},
		"a flag":               {[]string{"CTL_CONTEXT=live", "CTL_SOCKET=" + socket, program, "--context", "staging"}, "staging"},
		"a socket":             {[]string{program, "--socket", socket}, ""},
		"a socket in variable": {[]string{"CTL_SOCKET=" + socket, program}, ""},
		"an address":           {[]string{program, "--addr", remote, "--cert", certificate}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			p := testcluster.OpenPageWith(t, append([]string{home}, c.command...)...)
			target, title := "cluster "+id[:12], "<title>Restart web · cluster "+id[:12]
			shown := p.Get("do?action=restart&id=web")
			if c.context != "" {
				target, title = "context "+c.context+" · "+target, strings.Replace(title, ">", ">"+c.context+": ", 1)
				says(t, shown, http.StatusOK, "ctl --context "+c.context+" service update")
			}
			says(t, shown, http.StatusOK, "Applies to "+target)
			if !strings.Contains(shown.HTML, title) {
				t.Errorf("the title does not begin with %q: %s", title, shown.Text())
			}
			says(t, p.Get(""), http.StatusOK, "Holdfast "+target+" Overview")
			says(t, p.Get("service?name=none"), http.StatusNotFound, "Holdfast "+target+" Overview")
		})
	}
}
