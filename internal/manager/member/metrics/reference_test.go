package metrics

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/template"

	"github.com/prometheus/client_golang/prometheus"
	"go.yaml.in/yaml/v4"

	"holdfast/internal/testsupport/manualtest"
)

// TestReference generates the page of the metrics and the alerts. The template can define a note for each of them, under its name.
func TestReference(t *testing.T) {
	page, err := template.ParseFiles("testdata/metrics.tmpl")
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{page.Name(): true}
	note := func(name string) string {
		used[name] = true
		if defined := page.Lookup(name); defined != nil {
			return " " + defined.Root.String()
		}
		return ""
	}
	metrics, alerts := slices.Concat(recordedMetrics(t), collectedMetrics(t)), alertRules(t)
	slices.SortFunc(metrics, func(a, b metricRow) int { return cmp.Compare(a.Name, b.Name) })
	for i, m := range metrics {
		metrics[i].Meaning += note(m.Name)
	}
	for i, a := range alerts {
		alerts[i].Meaning += note(a.Name)
	}
	for _, defined := range page.Templates() {
		if !used[defined.Name()] {
			t.Errorf("the template has a note for %s, which does not exist", defined.Name())
		}
	}
	var text strings.Builder
	if err := page.Execute(&text, map[string]any{"Metrics": metrics, "Alerts": alerts}); err != nil {
		t.Fatal(err)
	}
	manualtest.CheckText(t, text.String(), "../../../../docs/reference/metrics.md")
}

type metricRow struct {
	Name, Type, Meaning string
	Labels              []string
}

type alertRow struct{ Name, Severity, For, Meaning, Advice string }

// recordedMetrics returns the metrics that New registers, except for those of Go and of the process.
func recordedMetrics(t *testing.T) (rows []metricRow) {
	t.Helper()
	m := New()
	// A metric with labels is gathered only if it has a sample.
	m.Handled("method", nil, 0)
	m.Streaming("method")(nil)
	m.Counter(Watchers)
	gathered, err := m.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range gathered {
		if strings.HasPrefix(f.GetName(), "go_") || strings.HasPrefix(f.GetName(), "process_") {
			continue
		}
		row := metricRow{Name: f.GetName(), Type: strings.ToLower(f.GetType().String()), Meaning: f.GetHelp()}
		for _, label := range f.GetMetric()[0].GetLabel() {
			row.Labels = append(row.Labels, label.GetName())
		}
		rows = append(rows, row)
	}
	return rows
}

// collectedMetrics returns the metrics that are read during a scrape. A prometheus.Desc shows its fields only in its text.
func collectedMetrics(t *testing.T) (rows []metricRow) {
	t.Helper()
	fields := regexp.MustCompile(`fqName: "(\w+)", help: ("(?:[^"\\]|\\.)*").*variableLabels: \{([^}]*)\}`)
	types := map[prometheus.ValueType]string{prometheus.GaugeValue: "gauge", prometheus.CounterValue: "counter"}
	for _, f := range families() {
		match := fields.FindStringSubmatch(f.desc.String())
		if match == nil {
			t.Fatalf("cannot parse %s", f.desc)
		}
		help, err := strconv.Unquote(match[2])
		if err != nil {
			t.Fatal(err)
		}
		labels := strings.Fields(strings.ReplaceAll(match[3], ",", " "))
		rows = append(rows, metricRow{Name: match[1], Type: types[f.kind], Meaning: help, Labels: labels})
	}
	return rows
}

func alertRules(t *testing.T) (rows []alertRow) {
	t.Helper()
	text, err := os.ReadFile("../../../../deploy/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	var file struct {
		Groups []struct {
			Rules []struct {
				Alert, For          string
				Labels, Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}
	for _, group := range file.Groups {
		for _, r := range group.Rules {
			rows = append(rows, alertRow{
				Name: r.Alert, Severity: r.Labels["severity"], For: cmp.Or(r.For, "0m"),
				Meaning: annotationText(r.Annotations["summary"]), Advice: annotationText(r.Annotations["description"]),
			})
		}
	}
	return rows
}

// annotationText turns the variables of an annotation into placeholders, and its quoted commands into code.
func annotationText(text string) string {
	variable := regexp.MustCompile(`\{\{ \$(?:labels\.)?(\w+)[^}]*\}\}`)
	text = variable.ReplaceAllStringFunc(text, func(v string) string { return strings.ToUpper(variable.FindStringSubmatch(v)[1]) })
	return strings.ReplaceAll(text, `"`, "`")
}
