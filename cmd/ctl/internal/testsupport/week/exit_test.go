package week

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A slow run of a one-shot service looks like a server, so the release that overtakes it fails. Later releases succeed again, whether they
// change the service or not. They keep failing only while something shows that it is a server.
func TestReleasesAfterAnExitWithZero(t *testing.T) {
	const releases = 4
	for name, c := range map[string]struct {
		condition, keys    string
		replicas, failures int
	}{
		"the condition none":       {"none", "", 1, 1},
		"the condition on-failure": {"on-failure", "", 1, 2},
		"a published port":         {"none", "ports: [{target: 80, mode: host}],", 1, releases},
		"a health check":           {"none", "healthcheck: {test: check},", 1, releases},
		"an old task that runs":    {"none", "", 2, releases},
	} {
		service := func(image string) string {
			const format = "once: {image: %s, %s deploy: {replicas: %d, restart_policy: {condition: %s}, update_config: {monitor: 25s}}}"
			return fmt.Sprintf(format, image, c.keys, c.replicas, c.condition)
		}
		sweep(t, name+", with versions that rise by", []int{0, 1}, func(w *world, rise int) {
			w.wantSuccess(w.deployFile("", service("once:1-good")), true)
			for i := range releases {
				time.Sleep(10 * time.Second)
				w.wantSuccess(w.deployFile("", service(fmt.Sprintf("once:%d-%s", 2+i*rise, works))), i >= c.failures)
			}
		})
	}
}

// The failure of a start-first update recommends a health check if that would have kept the old task.
func TestSharedVolumeRecommendsAHealthCheck(t *testing.T) {
	const startFirst, volume = " --update-order start-first", " --mount src=data,dst=/data --label holdfast.share-volumes=true"
	flags := []string{startFirst + volume, startFirst, volume, startFirst + volume + " --health-cmd check"}
	sweep(t, "", flags, func(w *world, flags string) {
		w.must("service create --name db" + flags + " db:1-good")
		o := w.ctl("service update --image db:2-"+crashes+" db", "")
		w.wantSuccess(o, false)
		if want := flags == startFirst+volume; strings.Contains(o.output, "add a health check") != want {
			w.t.Errorf("the advice is wanted: %t\n%s", want, o.output)
		}
	})
}
