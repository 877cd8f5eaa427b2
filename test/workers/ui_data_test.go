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
	cannotLeave         = "task web.1 cannot leave node " + homeNode + ", which has the volume data"
)

// newDataFleet returns a cluster of two nodes, in which only homeNode takes tasks so far.
func newDataFleet(t *testing.T) (*fleet, *testcluster.Page) {
	t.Helper()
	f := newFleet(t, 1, 2)
	f.change("node", "update", "--availability", "pause", otherNode)
	return f, testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
}

// A drain warns of a task that came to the node after the confirmation was shown. Then the views report the wait until a user decides.
func TestPageFollowsDataThroughDrain(t *testing.T) {
	t.Parallel()
	const ok = http.StatusOK
	f, p := newDataFleet(t)
	shown := p.Get("do?action=drain&id=" + homeNode)
	lacks(t, shown, "cannot leave")
	f.serve(1, "--mount", dataMount, "--update-monitor", "10ms")
	p.Await(webView, "v1 1 running")
	f.change("node", "activate", otherNode)
	shown = says(t, p.Confirm(shown, "new disk"), http.StatusConflict, cannotLeave, "Stop these tasks until their node is active again?")
	says(t, p.Confirm(shown, "new disk", "stop-tasks"), ok, "Activate…")

	const waits = "its data is on node " + homeNode + ", which is drained"
	p.Await("", "Service web", waits, "ctl service home --accept web")
	f.change("service", "home", "--accept", "--yes", "web")
	p.Await(webView, "v1 1 running")
}

func TestPageWarnsOfOtherVolumesInRollbacks(t *testing.T) {
	t.Parallel()
	f, p := newDataFleet(t)
	f.serve(1, "--mount", dataMount, "--update-monitor", "10ms")
	p.Await(webView, "v1 1 running")
	f.change("service", "update", "--mount-add", "type=volume,source=other,target=/data", "web")
	for _, volume := range []string{"first", "second"} {
		f.change("stack", "deploy", "--yes", "shop", "-c", f.write("shop.yml", fmt.Sprintf(`
services: {db: {image: "app:1", volumes: ["data:/data"], deploy: {update_config: {monitor: 10ms}}}}
volumes: {data: {name: %s}}`, volume)))
	}

	for _, a := range []struct{ view, button, warning string }{
		{webView, "Roll back to v1…", "service web: the volume at /data changes from other to data"},
		{shopView, "Roll back to release 1…", "service shop_db: the volume at /data changes from second to first"},
	} {
		says(t, p.Follow(p.Await(a.view, a.button), a.button), http.StatusOK, a.warning)
	}
}
