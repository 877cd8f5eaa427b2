package week

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"holdfast/internal/model/kinds"
)

// These tests cover what the grid cannot see: times, labels, messages, and more than one way out.

func TestConfirmationDelaysNoCommand(t *testing.T) {
	sweep(t, "after a heartbeat", seconds(10, 11, 12, 13, 14), func(w *world, moment time.Duration) {
		time.Sleep(moment)
		if o := w.ctl("service create --name web app:good", ""); o.code != 0 || o.took < 5*time.Second || o.took > 6*time.Second {
			w.t.Errorf("exit code %d after %v of simulated time, want the monitor period:\n%s", o.code, o.took, o.output)
		}
	})
}

func TestFailureLabelIsNeverStored(t *testing.T) {
	sweep(t, "", []string{"docker", "ctl"}, func(w *world, tool string) {
		w.must("service create --name web app:good")
		w.wantSuccess(w.ctl("service update --image app:crash web", ""), false)

		var shown struct{ Spec map[string]any }
		err := w.Docker(http.MethodGet, "/services/web", nil, &shown)
		if err != nil || object(shown.Spec, "Labels")[kinds.FailedUpdateLabel] == nil {
			w.t.Fatalf("the failed service lacks the label: %v, %v", shown, err)
		}

		shown.Spec["Name"] = "copy"
		if tool == "ctl" {
			w.must("service create --name copy --label " + kinds.FailedUpdateLabel + "=true app:good")
		} else if err := w.Docker(http.MethodPost, "/services/create", shown.Spec, nil); err != nil {
			w.t.Fatal(err)
		}
		if stored := w.must("service inspect copy"); strings.Contains(stored, kinds.FailedUpdateLabel) {
			w.t.Errorf("the copy has the label:\n%s", stored)
		}
	})
}

func TestSecretOfTheWayBackIsKeptOnlyWhileNeeded(t *testing.T) {
	file := func(image, secret string) string {
		return "{services: {web: {image: " + image + ", secrets: [key]}}, secrets: {key: {external: true, name: " + secret + "}}}"
	}

	sweep(t, "", []string{"the release succeeds", "the services are removed", "it is not atomic"}, func(w *world, end string) {
		w.wantSuccess(w.ctl("secret create old -", "1"), true)
		w.wantSuccess(w.ctl("secret create new -", "2"), true)
		w.wantSuccess(w.ctl("stack deploy -c - shop", file("web:1-good", "old")), true)
		w.wantSuccess(w.ctl("stack deploy -d --atomic -c - shop", file("web:2-boot", "new")), true)
		time.Sleep(5 * time.Second)
		w.wantOutput("secret rm old", "", "abort the release: ctl stack rollback shop")

		switch end {
		case "the release succeeds":
			time.Sleep(time.Minute)
		case "the services are removed":
			w.must("service rm shop_web")
		default:
			w.wantSuccess(w.ctl("stack deploy -d -c - shop", file("web:3-boot", "new")), true)
		}
		w.must("secret rm old")
	})
}

func TestStopUpdateAndStartRunsTheNewCode(t *testing.T) {
	sweep(t, "after", []string{"app:2-good", "app:2-crash"}, func(w *world, last string) {
		w.must("service create --name web app:1-good")
		w.ctl("service update --image "+last+" web", "")

		w.must("service scale web=0")
		w.must("service update --image app:3-good web")
		w.must("service scale web=2")
		w.wantCount("web", "app:3-good", 2)
	})
}

func TestSuccessfulRerunLetsDependentsContinue(t *testing.T) {
	services := func(job, web string) []string {
		return []string{
			"migrate: {image: " + job + ", deploy: {mode: replicated-job, restart_policy: {condition: none}}}",
			"web: {image: " + web + ", depends_on: {migrate: {condition: service_completed_successfully}}, " +
				"deploy: {update_config: {failure_action: rollback}}}",
		}
	}

	sweep(t, "replicas", []int{1, 2}, func(w *world, replicas int) {
		w.wantSuccess(w.deployFile("", services("job:1-work", "web:1-good")...), true)
		w.wantSuccess(w.deployFile("", services("job:2-broken", "web:2-good")...), false)
		w.wantSuccess(w.updateWithDocker("shop_web", "", withReplicas(replicas)), true)
		time.Sleep(time.Minute)
		w.wantCount("shop_web", "web:1-good", replicas)

		w.must("service update --image job:3-work shop_migrate")
		time.Sleep(time.Minute)
		w.wantCount("shop_web", "web:2-good", replicas)
	})
}

func TestOutageSendsNoServiceToAnEarlierVolume(t *testing.T) {
	for flags, action := range map[string]string{"": "rollback", "--atomic": "pause"} {
		sweep(t, action, seconds(10, 90), func(w *world, served time.Duration) {
			deploy := func(image, directory, level string) outcome {
				const file = "services: {web: {image: %s, volumes: [%s:/data], environment: [LEVEL=%s], " +
					"deploy: {update_config: {failure_action: %s}}}}"
				return w.ctl("stack deploy -c - site "+flags, fmt.Sprintf(file, image, directory, level, action))
			}
			w.must("service create --name shop_db db:good")
			w.wantSuccess(deploy("web:1-good", "/old", "info"), true)
			w.wantSuccess(deploy("web:2-"+needsDB, "/new", "info"), true)
			time.Sleep(served)

			w.must("service scale shop_db=0")
			time.Sleep(30 * time.Second)
			w.wantSuccess(deploy("web:2-"+needsDB, "/new", "debug"), false)
			w.wantImage("site_web", "web:2-"+needsDB)
		})
	}
}
