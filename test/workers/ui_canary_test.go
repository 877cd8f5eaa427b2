package workers_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

const shopView = "stack?name=shop"

// deployCanaries deploys a stack of two services, each of which updates one of its two tasks first.
func (f *fleet) deployCanaries(image string) {
	f.t.Helper()
	f.change("stack", "deploy", "shop", "-c", f.write("shop.yml", fmt.Sprintf(`
services:
  api: &app
    image: %q
    secrets: [key]
    deploy: {replicas: 2, labels: {holdfast.canary: "1"}, update_config: {monitor: 10ms}, rollback_config: {monitor: 10ms}}
  web: *app
secrets: {key: {file: %q}}`, image, f.write("key", "data"))))
}

func lacks(t *testing.T, v testcluster.View, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if strings.Contains(v.Text(), text) {
			t.Errorf("the view has %q: %s", text, v.Text())
		}
	}
}

// The confirmation shows what the tasks other than the canaries will get, even if that is more than the last release has changed.
func TestPagePromotesStack(t *testing.T) {
	t.Parallel()
	const ok, conflict = http.StatusOK, http.StatusConflict
	f := newFleet(t, 1, 1)
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	f.deployCanaries("app:1")
	lacks(t, p.Await(shopView, "Release 1 deployed"), "Promote…", "Abort…")
	says(t, p.Get("do?action=promote-stack&name=shop"), conflict, "no update is held")

	f.deployCanaries("app:2")
	shown := p.Follow(p.Await(shopView, "wait for a promotion: shop_api, shop_web", "Release 2 pending"), "Promote…")
	says(t, shown, ok, `service shop_api spec.task.container.image "app:1" → "app:2" service shop_web`, "stack promote shop")
	f.deployCanaries("app:3")
	shown = says(t, p.Confirm(shown, "it works"), conflict, "changed after this page was loaded", `"app:1" → "app:3"`)
	lacks(t, shown, "app:2", "updateStatus", "endpoint")
	says(t, p.Confirm(shown, "it works"), ok, "Release 3")
	lacks(t, p.Await(shopView, "Release 3 deployed", "Release 2 never promoted"), "Promote…", "Abort…")
	says(t, p.Confirm(shown, "twice"), ok, "is not done again")

	// An abort would take back the release, which these canaries do not belong to.
	f.change("service", "update", "--env-add", "A=b", "shop_web")
	lacks(t, p.Await(shopView, "Promote…"), "Abort…")
	if r := f.Ctl("stack", "promote", "shop"); r.Code != 0 || !strings.HasPrefix(r.Out, "shop_web promoted\n") {
		t.Errorf("ctl stack promote: %+v", r)
	}
	lacks(t, p.Get(shopView), "Promote…")
}

// An abort does what "ctl stack rollback" does: it skips a release that was never promoted, and keeps a rotated secret.
func TestPageAbortsRelease(t *testing.T) {
	t.Parallel()
	const ok, conflict = http.StatusOK, http.StatusConflict
	f := newFleet(t, 1, 1)
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	for _, image := range []string{"app:1", "app:2", "app:3"} {
		f.deployCanaries(image)
	}
	f.change("secret", "rotate", "--detach", "shop_key", f.write("key", "rotated-data"))
	secretOf := func() string {
		return f.Ctl("service", "inspect", "--format", "{{json .Spec.TaskTemplate.ContainerSpec.Secrets}}", "shop_api").Out
	}
	rotated := secretOf()
	shown := p.Follow(p.Await(shopView, "Release 3 pending"), "Abort…")
	says(t, shown, ok, "Abort release 3 of shop", `"app:3" → "app:1"`, "returns to release 1", "stack rollback shop Reason")
	lacks(t, shown, "rotated-data")
	lacks(t, says(t, p.Confirm(shown, "too slow"), ok, "(rollback to 1) too slow", "Release 3 aborted"), "Abort…")
	says(t, p.Confirm(shown, "twice"), ok, "is not done again")
	if now := secretOf(); now != rotated || !strings.Contains(now, "shop_key") {
		t.Errorf("the secret was %q before the abort, and is %q now", rotated, now)
	}
}

// The confirmation shows the change of a service, also if its earlier spec is too large to be stored in the service.
func TestPagePromotesService(t *testing.T) {
	t.Parallel()
	for name, size := range map[string]int{"small": 1, "large": 40 << 10} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFleet(t, 1, 1)
			p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
			f.serve(2, "--update-canary", "1", "--update-monitor", "10ms", "--publish", "80:80", "--env", "A="+strings.Repeat("a", size))
			p.Await("service?name=web", "v1 2 running")
			f.change("service", "update", "--image", "app:2", "web")
			f.change("service", "update", "--env-add", "B=<b>", "--publish-add", "81:81", "web")
			shown := p.Follow(p.Await("service?name=web", "v3 1 running", "Promote…"), "Promote…")
			says(t, shown, http.StatusOK, `"app:1" → "app:2"`, `env[B] "<b>"`, "ports[81/tcp]", "service promote web")
			lacks(t, shown, "updateStatus", "env[A]", "ports[80/tcp]")
			says(t, p.Confirm(shown, ""), http.StatusOK, "Versions")
			p.Await("service?name=web", "v3 2 running")
		})
	}
}
