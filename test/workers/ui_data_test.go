package workers_test

import (
	"fmt"
	"net/http"
	"testing"

	"holdfast/test/testcluster"
)

const (
	homeNode, otherNode = "127.1.0.1", "127.1.0.2"
	webView             = "service?name=web"
	dataMount           = "type=volume,source=data,target=/data"
	leavesData          = "service web: task 1 leaves the volume data on node " + homeNode
)

// newDataFleet returns a cluster of two nodes, in which only homeNode takes tasks so far.
func newDataFleet(t *testing.T) (*fleet, *testcluster.Page) {
	t.Helper()
	f := newFleet(t, 1, 2)
	f.change("node", "update", "--availability", "pause", otherNode)
	return f, testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
}

// A drain warns of a task that came to the node after the confirmation was shown. Then the views report the data until a user decides.
func TestPageFollowsDataThroughDrain(t *testing.T) {
	t.Parallel()
	const ok = http.StatusOK
	f, p := newDataFleet(t)
	shown := p.Get("do?action=drain&id=" + homeNode)
	lacks(t, shown, "leaves")
	f.serve(1, "--mount", dataMount, "--update-monitor", "10ms")
	p.Await(webView, "v1 1 running")
	f.change("node", "activate", otherNode)
	shown = says(t, p.Confirm(shown, "new disk"), http.StatusConflict, leavesData+", which is drained", "--sticky web")
	says(t, p.Confirm(shown, "new disk"), ok, "Activate…")

	const left = "task 1 has left the volume data on node " + homeNode
	p.Await("", "data left behind Service web", left, "ctl service home --back web")
	says(t, p.Get(webView), ok, "web data left behind", left)
	says(t, p.Get("services?text=left"), ok, "web data left behind")
	f.change("service", "home", "--accept", "web")
	p.Await("", "Nothing is wrong now", "web running")
}

func TestPageWarnsOfDeparturesInUpdates(t *testing.T) {
	t.Parallel()
	const ok = http.StatusOK
	f, p := newDataFleet(t)
	f.serve(1, "--mount", dataMount, "--update-monitor", "10ms")
	p.Await(webView, "v1 1 running")
	f.change("service", "update", "--image", "app:2", "web")
	deploy := func(image string) {
		f.change("stack", "deploy", "shop", "-c", f.write("shop.yml", fmt.Sprintf(`
services: {db: {image: %q, volumes: ["data:/data"], deploy: {update_config: {monitor: 10ms}}}}
volumes: {data: {}}`, image)))
	}
	deploy("app:1")
	deploy("app:2")
	f.change("node", "activate", otherNode)
	actions := []struct{ view, button, warning string }{
		{webView, "Restart…", leavesData},
		{webView, "Roll back to v1…", leavesData},
		{shopView, "Roll back to release 1…", "service shop_db: task 1 leaves the volume shop_data on node " + homeNode},
	}
	for _, a := range actions {
		lacks(t, p.Follow(p.Await(a.view, a.button), a.button), "leaves")
	}
	f.change("node", "update", "--availability", "pause", homeNode)
	for _, a := range actions {
		says(t, p.Follow(p.Get(a.view), a.button), ok, a.warning+", which is paused; the data is not copied")
	}
}
