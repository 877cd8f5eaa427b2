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
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

const (
	alertRules     = "../../deploy/alerts.yml"
	promtoolRemedy = "make test-full unpacks it where there is apt-get; elsewhere, install Prometheus"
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
	var firing []string
	for _, name := range want {
		firing = append(firing, fmt.Sprintf(`{alertname="Holdfast%s"}`, name))
	}
	testcluster.Wait(t, fmt.Sprint("the alerts ", want), func(ctx context.Context) error {
		var all []series
		for _, m := range y.Running() {
			some, err := scrapeSeries(ctx, m.Name, y.metrics[m], "%f+0x70")
			if err != nil {
				return err
			}
			if m != y.ownDisk {
				some = withoutFreeSpace(some)
			}
			all = append(all, some...)
		}
		return promtool(ctx, y.dir, all, expect(`group by (alertname) (ALERTS{alertstate="firing"})`, "65m", firing...))
	})
}

// object is a part of promtool's input.
type object = map[string]any

// expect returns the check that a query gives exactly these series at a time, each with the value 1.
func expect(query, at string, labels ...string) object {
	var samples []object
	for _, l := range labels {
		samples = append(samples, object{"labels": l, "value": 1})
	}
	return object{"expr": query, "eval_time": at, "exp_samples": samples}
}

// promtool evaluates the alert rules on series with one sample a minute, and runs checks on the result. It writes its input to dir.
func promtool(ctx context.Context, dir string, input []series, checks ...object) error {
	rules, err := filepath.Abs(alertRules)
	if err != nil {
		return err
	}
	test, err := json.Marshal(object{
		"rule_files": []string{rules}, "tests": []object{{"interval": "1m", "input_series": input, "promql_expr_test": checks}},
	})
	if err != nil {
		return err
	}
	file := filepath.Join(dir, "alerts.json")
	if err := os.WriteFile(file, test, 0o600); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// series is an input of promtool.
type series struct {
	Series string `json:"series"`
	Values string `json:"values"`
}

// withoutFreeSpace removes the free disk space from the metrics, since the disk of this machine may be full.
func withoutFreeSpace(all []series) []series {
	return slices.DeleteFunc(all, func(s series) bool { return strings.HasPrefix(s.Series, "holdfast_disk_free_bytes{") })
}

// scrapeSeries returns the metrics at an address as series. values is a format in promtool's notation, with one verb for the scraped value.
func scrapeSeries(ctx context.Context, instance, addr, values string) (all []series, _ error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(reply.Body)
	if err != nil || !strings.Contains(string(text), "holdfast_has_leader") {
		return nil, fmt.Errorf("%s has no metrics yet: %v", instance, err) //nolint:errorlint // it may be nil
	}
	for _, line := range regexp.MustCompile(`(?m)^((?:holdfast|swarm)_\w+)(?:\{(.*)\})? (\S+)$`).FindAllStringSubmatch(string(text), -1) {
		name, labels := line[1], line[2]
		value, err := strconv.ParseFloat(line[3], 64)
		switch {
		case err != nil:
			return nil, err
		case strings.HasSuffix(name, "_bucket"):
			continue
		case strings.HasSuffix(name, "_timestamp_seconds"):
			value -= float64(time.Now().Unix()) // promtool's clock begins at 0
		}
		all = append(all, series{fmt.Sprintf(`%s{job="holdfast",instance=%q,%s}`, name, instance, labels), fmt.Sprintf(values, value)})
	}
	return all, nil
}

// These situations need two clusters, a change of the leader, or hours, so their series are written by hand.
func TestAlertsOnWrittenSeries(t *testing.T) {
	prereq.Program(t, "promtool", promtoolRemedy)
	healthy := []series{{`holdfast_has_leader{job="good"}`, "1x60"}, {`up{job="good"}`, "1x60"}}
	const db, day = `{job="good",service="db"`, 24 * time.Hour
	for name, c := range map[string]struct {
		input []series
		at    string
		want  []string
	}{
		"no leader beside a healthy cluster": {[]series{{`holdfast_has_leader{job="bad"}`, "0x60"}}, "30m", []string{"NoLeader"}},
		"all managers of one cluster are down": {
			[]series{{`holdfast_has_leader{job="bad"}`, "1x5 stale"}, {`up{job="bad"}`, "1x5 0x55"}}, "30m", []string{"NoLeader"},
		},
		"another program is down": {[]series{{`up{job="other"}`, "0x60"}}, "30m", nil},
		"a new leader cannot reach a manager either": {[]series{
			{`holdfast_member_reachable{job="good",instance="m1",raft="3"}`, "0x20 stale"},
			{`holdfast_member_reachable{job="good",instance="m2",raft="3"}`, "_x22 0x10"},
		}, "23m", []string{"ManagerUnreachable"}},
		"an engine has no feed": {[]series{{`holdfast_manager_engines_unfed{job="good"}`, "1x60"}}, "30m", []string{"ManagerEngineUnfed"}},
		"an update has stopped the only task": {[]series{
			{"holdfast_service_tasks_wanted" + db + "}", "1x60"},
			{"holdfast_service_tasks_running" + db + "}", "0x60"},
			{"holdfast_service_state" + db + `,state="updating"}`, "1x60"},
		}, "30m", []string{"ServiceWithoutTasks"}},
		"a user's certificate for a day has 5 hours left":  {userCertificate("m1", 5*time.Hour, day), "30m", nil},
		"a user's certificate for a day has 4 hours left":  {userCertificate("m1", 4*time.Hour, day), "30m", []string{"UserCertificateExpires"}},
		"a user's certificate for a year has 15 days left": {userCertificate("m1", 15*day, 365*day), "30m", nil},
		"a user's certificate for a year has 13 days left": {userCertificate("m1", 13*day, 365*day), "30m", []string{"UserCertificateExpires"}},
		"a user's certificate has expired in use":          {userCertificate("m1", -time.Minute, day), "30m", []string{"UserCertificateExpires"}},
		"a user has gone to another manager with a new certificate": {
			slices.Concat(lastUsedAtFirst(userCertificate("m1", time.Hour, day)), userCertificate("m2", day, day)), "30m", nil,
		},
		"a user's replica at another manager was not renewed": {
			slices.Concat(userCertificate("m1", time.Hour, day), userCertificate("m2", day, day)), "30m", []string{"UserCertificateExpires"},
		},
		"a deletion has waited for 50 minutes": {
			[]series{{`holdfast_resources_deleting_oldest_seconds{job="good"}`, "1200+60x60"}}, "30m", nil,
		},
		"a deletion has waited for 70 minutes": {
			[]series{{`holdfast_resources_deleting_oldest_seconds{job="good"}`, "2400+60x60"}}, "30m", []string{"DeletionStuck"},
		},
		"a release was rolled back": {
			[]series{{`holdfast_stack_rollback_timestamp_seconds{job="good",stack="shop"}`, "60x60"}}, "30m", []string{"ReleaseRolledBack"},
		},
	} {
		var firing []string
		for _, alert := range c.want {
			firing = append(firing, fmt.Sprintf(`{alertname="Holdfast%s"}`, alert))
		}
		check := expect(`group by (alertname) (ALERTS{alertstate="firing"})`, c.at, firing...)
		if err := promtool(t.Context(), t.TempDir(), slices.Concat(healthy, c.input), check); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// userCertificate returns the series of a certificate in use at a manager. left is its remaining life after 30 minutes.
func userCertificate(instance string, left, life time.Duration) []series {
	labels := fmt.Sprintf(`{job="good",instance=%q,user="ci"}`, instance)
	return []series{
		{"holdfast_user_certificate_expiry_timestamp_seconds" + labels, fmt.Sprintf("%.0fx60", (30*time.Minute + left).Seconds())},
		{"holdfast_user_certificate_lifetime_seconds" + labels, fmt.Sprintf("%.0fx60", life.Seconds())},
		{"holdfast_user_certificate_used_timestamp_seconds" + labels, "0+60x60"},
	}
}

// lastUsedAtFirst changes the result of userCertificate to that of a certificate which is not used during the test.
func lastUsedAtFirst(all []series) []series {
	return append(all[:2], series{all[2].Series, "0x60"})
}
