package metrics_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"holdfast/api"
	"holdfast/internal/ca"
	"holdfast/internal/manager/member/metrics"
	"holdfast/internal/testsupport/compat"
	"holdfast/manager/state/raft"
	"holdfast/manager/state/store"
	"holdfast/manager/state/store/storetest"
)

func TestReleasedMetrics(t *testing.T) {
	handler := sampledMetrics(t).Handler()
	get := func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
		return w
	}
	var lines []string
	for _, path := range []string{"/metrics", "/livez", "/readyz"} {
		lines = append(lines, fmt.Sprintf("GET %s answers %d", path, get(path).Code))
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(get("/metrics").Body)
	if err != nil {
		t.Fatal(err)
	}
	for name, family := range families {
		// These depend on the version of Go and on the system. One of each shows that its collector is registered.
		foreign := strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_")
		if foreign && name != "go_goroutines" && name != "process_cpu_seconds_total" {
			continue
		}
		var labels []string
		for _, label := range family.GetMetric()[0].GetLabel() {
			labels = append(labels, label.GetName())
		}
		slices.Sort(labels)
		lines = append(lines, fmt.Sprintf("%s{%s} %s", name, strings.Join(labels, ","), strings.ToLower(family.GetType().String())))
	}
	compat.Check(t, "metrics", lines)
}

// sampledMetrics returns the metrics of a healthy leader. Each has a sample, because a metric without one is not served.
func sampledMetrics(t *testing.T) *metrics.Metrics {
	t.Helper()
	s := storetest.New(t)
	root, err := ca.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	_, err = s.Update(t.Context(), func(tx *store.Tx) error {
		_, err := store.Clusters.Create(tx, &api.Cluster{
			ID: "cluster", Spec: api.ClusterSpec{Annotations: api.Annotations{Name: "default"}}, RootCA: api.RootCA{CACert: root.Certificate},
		})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	m := metrics.New()
	m.Watch(metrics.Sources{
		Store: s, ClusterID: "cluster", StateDir: t.TempDir(), Clock: time.Now, LastBackup: time.Now,
		Node:        &node{status: raft.Status{RaftID: 1, Leader: 1, Leading: true, Followers: []raft.Progress{{RaftID: 2, Reachable: true}}}},
		Watches:     func() (streams, watchers int64) { return 1, 1 },
		Certificate: func() ca.Period { return ca.Life(time.Now(), time.Hour) },
		Users: func() []metrics.UserCertificate {
			return []metrics.UserCertificate{{User: "ci", Life: ca.Life(time.Now(), time.Hour)}}
		},
	})
	m.Handled("method", nil, time.Second)
	m.Streaming("method")(nil)
	m.Counter(metrics.Watchers)()
	return m
}
