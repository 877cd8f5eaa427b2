package workers_test

import (
	"net/http"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

// The lists call an object unused exactly if the managers let a user remove it, also while tasks have an earlier spec.
func TestPageAgreesWithRemoval(t *testing.T) {
	t.Parallel()
	nouns := []string{"secret", "config", "network"}
	for name, c := range map[string]struct {
		flags       []string
		state       string
		data, tasks bool // whether the secret and the config are in use, and whether a task uses the network
	}{
		"held canaries":    {[]string{"--update-canary", "1"}, "Promote…", true, true},
		"a running update": {[]string{"--update-delay", "1h"}, "v2 1 running v1 1 running", false, true},
		"a finished one":   {nil, "Restart…", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, 1, 1)
			p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
			f.change("secret", "create", "old", f.write("old", "data"))
			f.change("config", "create", "old", f.write("old", "data"))
			f.change("network", "create", "old")
			f.serve(2, append(c.flags, "--update-monitor", "10ms", "--secret", "old", "--config", "old", "--network", "old")...)
			p.Await("service?name=web", "v1 2 running")
			for _, noun := range nouns {
				says(t, p.Get(noun+"s?text=old"), http.StatusOK, "ago web")
			}
			f.change("service", "update", "--detach", "--secret-rm", "old", "--config-rm", "old", "--network-rm", "old", "web")
			p.Await("service?name=web", c.state, map[bool]string{true: "v2 1 running", false: "v2 2 running"}[c.tasks])

			for _, noun := range nouns {
				wantUsed, user := c.data, "ago web"
				if noun == "network" {
					wantUsed, user = c.tasks, "ago task web."
				}
				if !wantUsed {
					user = "ago no service"
				}
				p.Await(noun+"s?text=old", user)
				r := f.Ctl(noun, "rm", "old")
				if isRefused := strings.Contains(r.Err, "is in use"); isRefused != wantUsed || isRefused != (r.Code != 0) {
					t.Errorf("the list of %ss says %q, and the removal: %+v", noun, user, r)
				}
			}
		})
	}
}

func TestPageShowsSecretsOfVolumes(t *testing.T) {
	t.Parallel()
	f := &fleet{Cluster: testcluster.New(t, 1), t: t}
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	id := strings.TrimSpace(f.Ctl("secret", "create", "-q", "by-id", f.write("key", "data")).Out)
	f.change("secret", "create", "by-name", f.write("key", "data"))
	f.change("secret", "create", "spare", f.write("key", "data"))
	f.change("volume", "create", "--driver", "absent", "--secret", "a="+id, "--secret", "b=BY-NAME", "data")
	for name, user := range map[string]string{"by-id": "volume data", "by-name": "volume data", "spare": "no service"} {
		says(t, p.Get("secrets?text="+name), http.StatusOK, "ago "+user)
		if r := f.Ctl("secret", "rm", name); strings.Contains(r.Err, "is in use by the volume data") == (name == "spare") {
			t.Errorf("the list says %q about %s, and the removal: %+v", user, name, r)
		}
	}
}
