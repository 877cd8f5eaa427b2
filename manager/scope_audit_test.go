package manager_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"holdfast/api"
	"holdfast/api/holdfast"
	"holdfast/internal/ca"
	"holdfast/manager"
	"holdfast/test/testcluster"
)

// Each refusal is in the audit log once, with the right that is missing, wherever it is decided.
func TestScopeRefusalsAreAudited(t *testing.T) {
	t.Parallel()
	log := &buffer{}
	managers := startThree(t, manager.Config{AuditLog: log})
	follower, ctx := managers[1], t.Context()
	program := follower.as(t, managers[0].scoped(t, "worker", programScope()))
	ci := follower.as(t, managers[0].scoped(t, "ci", deployerScope()))
	if err := deploy(t, managers[0].control(t), stack("shop", "data")); err != nil {
		t.Fatal(err)
	}
	const canary = "s3cr3t-canary"
	type line struct{ Who, Role, Method, Outcome, Refusal, Serial string }
	refusals := func() (all []line) {
		for text := range strings.Lines(log.String()) {
			var l line
			if err := json.Unmarshal([]byte(text), &l); err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			if l.Refusal != "" || l.Outcome == "PermissionDenied" {
				all = append(all, l)
			}
		}
		return all
	}
	for _, c := range []struct {
		who, method, right string
		call               func()
	}{
		{"worker", "holdfast.v1.Objects/Txn", "queue", func() {
			shown(txn(t, program, creating(resource("queue", "a", canary))))
		}},
		{"ci", "holdfast.v1.Stacks/Deploy", "change spec.task.container.env[A] of the service shop_web", func() {
			r := stack("shop", "data")
			r.Services[0].Task.GetContainer().Env = []string{"A=" + canary}
			shown(holdfast.NewStacksClient(ci).Deploy(ctx, r))
		}},
		{"worker", "holdfast.v1.Objects/List", "read services", func() {
			shown(holdfast.NewObjectsClient(program).List(ctx, &holdfast.ListRequest{Kind: holdfast.Kind_KIND_SERVICE}))
		}},
		{"worker", "holdfast.v1.Watch/Watch", "read secrets", func() {
			probe{t, program}.watch(holdfast.CreateWatcher{Kinds: []holdfast.Kind{holdfast.Kind_KIND_SECRET}})
		}},
		{"ci", "holdfast.v1.Cluster/IssueCertificate", "issue certificates, which needs an admin's certificate", func() {
			shown(holdfast.NewClusterClient(ci).IssueCertificate(ctx, &holdfast.IssueCertificateRequest{Name: "more"}))
		}},
		{"worker", "docker.swarmkit.v1.Control/ListNodes", "which needs a certificate that may read all objects", func() {
			shown(api.NewControlClient(program).ListNodes(ctx, &api.ListNodesRequest{}))
		}},
	} {
		before := len(refusals())
		c.call()
		got := refusals()[before:]
		if len(got) != 1 {
			t.Errorf("%s: the refusals are %+v", c.method, got)
			continue
		}
		if l := got[0]; l.Who != c.who || l.Role != string(ca.Scoped) || l.Method != c.method || l.Outcome != "PermissionDenied" ||
			l.Serial == "" ||
			!strings.Contains(l.Refusal, "lacks the right to ") || !strings.Contains(l.Refusal, c.right) {
			t.Errorf("%s: got %+v, want a refusal with %q", c.method, l, c.right)
		}
	}
	if text := log.String(); strings.Contains(text, canary) || !strings.Contains(text, `"scope":"deploy shop (up to 5 replicas)"`) {
		t.Errorf("the audit log has a refused value, or lacks the scope of an issued certificate:\n%s", text)
	}
}

// A certificate is in the metrics from its first use until it is revoked.
func TestUserCertificateMetrics(t *testing.T) {
	t.Parallel()
	addr := testcluster.ReservePort(t)
	m := start(t, testcluster.ShortDir(t)+"/m", manager.Config{Metrics: addr})
	want := func(when string, lines ...string) {
		t.Helper()
		reply := must(http.DefaultClient.Do(must(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+addr+"/metrics", nil))))
		defer reply.Body.Close()
		var got []string
		for line := range strings.Lines(string(must(io.ReadAll(reply.Body)))) {
			if rest, ok := strings.CutPrefix(line, "holdfast_user_certificate_"); ok {
				if strings.HasPrefix(rest, "used_") { // its value is the time of the last call
					rest, _, _ = strings.Cut(rest, " ")
				}
				got = append(got, strings.TrimSpace(rest))
			}
		}
		if !slices.Equal(got, lines) {
			t.Errorf("%s: got %q, want %q", when, got, lines)
		}
	}
	certificate := m.scoped(t, "ci", deployerScope())
	want("before its use")
	must(holdfast.NewStacksClient(m.as(t, certificate)).List(t.Context(), &holdfast.ListStacksRequest{}))
	expires := must(ca.Describe(certificate.Chain)).Valid.Until
	want("in use", fmt.Sprintf(`expiry_timestamp_seconds{user="ci"} %g`, float64(expires.Unix())), `lifetime_seconds{user="ci"} 3600`,
		`used_timestamp_seconds{user="ci"}`)
	must(holdfast.NewAccessClient(m.control(t)).RevokeCertificate(t.Context(), &holdfast.RevokeCertificateRequest{NameOrSerial: "ci"}))
	want("after its revocation")
}
