package faults

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/prereq"
	"holdfast/test/testcluster"
)

const (
	alertRules     = "../../deploy/alerts.yml"
	promtoolRemedy = "make test unpacks it where there is apt-get; elsewhere, install Prometheus"
)

func TestAlertRules(t *testing.T) {
	prereq.Program(t, "promtool", promtoolRemedy)
	if out, err := exec.Command("promtool", "check", "rules", alertRules).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// alerts waits until exactly these alerts would fire if the metrics of the running managers stayed as they are for an hour.
func (y *year) alerts(want ...string) {
	t := y.t
	t.Helper()
	if _, err := exec.LookPath("promtool"); !prereq.Have(t, "the alerts", err, promtoolRemedy) {
		return
	}
	type object = map[string]any
	var firing []object
	for _, name := range want {
		firing = append(firing, object{"labels": fmt.Sprintf(`{alertname="Holdfast%s"}`, name), "value": 1})
	}
	rules, err := filepath.Abs(alertRules)
	y.check(err)
	file := filepath.Join(y.dir, "alerts.json")
	testcluster.Wait(t, fmt.Sprint("the alerts ", want), func(ctx context.Context) error {
		var all []series
		for _, m := range y.Running() {
			some, err := y.scrape(ctx, m)
			if err != nil {
				return err
			}
			all = append(all, some...)
		}
		test, err := json.Marshal(object{"rule_files": []string{rules}, "tests": []object{{
			"interval": "1m", "input_series": all,
			"promql_expr_test": []object{{"expr": `group by (alertname) (ALERTS{alertstate="firing"})`, "eval_time": "65m", "exp_samples": firing}},
		}}})
		y.check(err)
		y.check(os.WriteFile(file, test, 0o600))
		if out, err := exec.CommandContext(ctx, "promtool", "test", "rules", file).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out)
		}
		return nil
	})
}

// series is an input of promtool.
type series struct {
	Series string `json:"series"`
	Values string `json:"values"`
}

// scrape returns the metrics of a manager as constant series.
func (y *year) scrape(ctx context.Context, m *testcluster.Member) (all []series, _ error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+y.metrics[m]+"/metrics", nil)
	y.check(err)
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	if err != nil || !strings.Contains(string(text), "holdfast_has_leader") {
		return nil, fmt.Errorf("%s has no metrics yet: %v", m.Name, err) //nolint:errorlint // it may be nil
	}
	for _, line := range regexp.MustCompile(`(?m)^((?:holdfast|swarm)_\w+)(?:\{(.*)\})? (\S+)$`).FindAllStringSubmatch(string(text), -1) {
		name, labels := line[1], line[2]
		value, err := strconv.ParseFloat(line[3], 64)
		y.check(err)
		switch {
		case strings.HasSuffix(name, "_bucket"), name == "holdfast_disk_free_bytes" && m != y.ownDisk: // that of this machine may be full
			continue
		case strings.HasSuffix(name, "_timestamp_seconds"):
			value -= float64(time.Now().Unix()) // promtool's clock begins at 0
		}
		all = append(all, series{fmt.Sprintf(`%s{instance=%q,%s}`, name, m.Name, labels), fmt.Sprintf("%f+0x70", value)})
	}
	return all, nil
}
