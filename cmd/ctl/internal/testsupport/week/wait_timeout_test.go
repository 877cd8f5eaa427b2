package week

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitTimeout(t *testing.T) {
	const file = `{services: {web: {image: "app:2-good", deploy: {placement: {constraints: [node.labels.zone==b]}}}}}`
	for command, want := range map[string][]string{
		"stack deploy --wait-timeout 5s -c - shop": {
			"release 2 is still pending, and the --wait-timeout of 5s has passed", "shop_web: 0 of 1", "no suitable node", "ctl stack why shop",
		},
		"service update --wait-timeout 5s --image app:2-good --constraint-add node.labels.zone==b shop_web": {
			"has not converged yet, and the --wait-timeout of 5s has passed", "no suitable node", "ctl service why shop_web",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, setting{})
			w.wantOutput("stack deploy --wait-timeout 1m -c - shop", `{services: {web: {image: "app:good"}}}`, "1 out of 1 tasks")

			began := time.Now()
			o := w.ctl(command, file)
			if took := time.Since(began).Round(time.Second); o.code != 1 || took != 5*time.Second {
				t.Errorf("%s exits with %d after %v", command, o.code, took)
			}
			_, failure, _ := strings.Cut(o.output, "error: ")
			for _, text := range want {
				if !strings.Contains(failure, text) {
					t.Errorf("the error of %s lacks %q:\n%s", command, text, o.output)
				}
			}

			// The change continues without the command.
			w.must("node update --label-add zone=b n2")
			time.Sleep(time.Minute)
			w.wantNodes("shop_web", "n2")
		})
	}
}

func TestInvalidWaitTimeoutChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, setting{})
		for _, flags := range []string{"--wait-timeout -1s", "--wait-timeout 1s --detach"} {
			if o := w.ctl("service create --name web "+flags+" app:good", ""); o.code != 2 {
				t.Errorf("with %s, the exit code is %d: %s", flags, o.code, o.output)
			}
		}
		if services := w.must("service ls -q"); services != "" {
			t.Errorf("these services exist: %s", services)
		}
	})
}

// The release has succeeded long ago, which says nothing about the present.
func TestStackWaitWaitsForServices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const file = `{services: {db: {image: "app:good", deploy: {placement: {constraints: [node.labels.zone==b]}}}}}`
		w := newWorld(t, setting{})
		w.must("node update --label-add zone=b n2")
		w.wantOutput("stack deploy -c - shop", file, "1 out of 1 tasks")
		w.must("stack wait shop")

		w.must("node update --availability drain n2")
		time.Sleep(time.Minute)
		if o := w.ctl("stack wait --wait-timeout 15s shop", ""); o.code != 1 || !strings.Contains(o.output, "no suitable node") {
			t.Errorf("without its task, the stack gives the exit code %d: %s", o.code, o.output)
		}
		w.must("stack wait shop 1")

		w.must("node update --availability active n2")
		w.must("stack wait shop")
		w.wantNodes("shop_db", "n2")
	})
}
