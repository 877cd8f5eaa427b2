package workers_test

import (
	"net/http"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

// A node is not called drained while a task runs on it, and the overview says why the task cannot move.
func TestPageShowsStuckDrain(t *testing.T) {
	t.Parallel()
	const host = "127.1.0.1"
	f := newFleet(t, 1, 2)
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	f.serve(1, "--constraint", "node.labels.disk==ssd")
	f.change("node", "update", "--label-add", "disk=ssd", host)
	p.Await("", "Nothing is wrong now", "web running 1/1")

	f.change("node", "drain", "--detach", host)
	overview := p.Await("", "drain stuck Node "+host, "web.1 cannot move: no suitable node",
		"excluded by the constraint node.labels.disk==ssd", "web running 1/1", "ctl node drain --force")
	lacks(t, overview, "drained 1 node")
	says(t, p.Follow(overview, "Node "+host), http.StatusOK, host+" drain stuck", "web.1 cannot move")
	says(t, p.Get("nodes"), http.StatusOK, host+" drain stuck")
	says(t, p.Get("nodes?text=drained"), http.StatusOK, "No node matches")

	f.change("node", "update", "--label-add", "disk=ssd", "127.1.0.2")
	p.Await("nodes", host+" drained")
	overview = p.Await("", "Nothing is wrong now", "2 of 2 nodes ready · 1 drained", "drained 1 node No tasks are scheduled on "+host)
	says(t, p.Follow(overview, host), http.StatusOK, host+" drained")
	f.change("node", "activate", host)
	lacks(t, p.Get(""), "drained")
}

// The view of a service shows its settings, and the lists of objects show the services that use them.
func TestPageShowsSettings(t *testing.T) {
	t.Parallel()
	const ok = http.StatusOK
	f := &fleet{Cluster: testcluster.New(t, 1), t: t}
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	says(t, p.Get("secrets"), ok, "There are no secrets")
	f.change("network", "create", "--subnet", "10.9.0.0/24", "back")
	for _, name := range []string{"key", "spare"} {
		f.change("secret", "create", name, f.write("key", "data"))
	}
	f.change("config", "create", "settings", f.write("settings", "data"))
	f.change("resource", "apply", "-f", f.write("all.yml", `[{kind: widget, name: door, value: "<b>"}, {kind: part, name: door, value: 7}]`))
	f.serve(1, "--env", "LEVEL=<i>chatty", "--constraint", "node.labels.gpu==true", "--reserve-cpu", "0.5", "--limit-memory", "64m",
		"--mount", "type=volume,source=data,target=/data,readonly", "--network", "name=back,alias=api", "--publish", "80:80",
		"--publish", "mode=host,target=53,protocol=udp", "--restart-max-attempts", "4",
		"--secret", "source=key,target=tls.key", "--config", "settings", "--replicas-max-per-node", "2",
		"--health-cmd", "probe <b>", "--health-interval", "5s", "--health-retries", "2", "--mount", "type=tmpfs,target=/tmp,tmpfs-size=8m")

	web := says(t, p.Get("service?name=web"), ok, "Environment LEVEL=<i>chatty", "Constraints node.labels.gpu==true",
		"Placement at most 2 on each node", "Reservations 0.5 CPUs", "Limits 64 MiB of memory", "Mounts data → /data volume, read-only",
		"Ports 80 → 80/tcp ingress mode any free port → 53/udp host mode", "Restart policy any delay 5s, max attempts 4",
		"Networks back as api", "Secrets key as tls.key", "Configs settings",
		"Health check probe <b> every 5s, unhealthy after 2 failures", "/tmp tmpfs, 8 MiB")
	if strings.Index(web.HTML, `id="tasks"`) > strings.Index(web.HTML, `id="versions"`) {
		t.Error("the versions come before the tasks")
	}
	says(t, p.Follow(web, "back"), ok, "overlay 10.9.0.0/24", "ago web")
	says(t, p.Follow(web, "key"), ok, "ago web")
	says(t, p.Follow(web, "settings"), ok, "ago web")
	says(t, p.Get("networks?text=ingress"), ok, "ago web")
	says(t, p.Get("secrets?text=sp"), ok, "spare", "no service")
	says(t, p.Get("resources"), ok, "widget/door", `"<b>"`, "part/door")
	if v := says(t, p.Get("resources?text=part/"), ok, "part/door"); strings.Contains(v.Text(), "widget/door") {
		t.Errorf("the search for one kind finds another: %s", v.Text())
	}
	says(t, p.Get("resources?text=part/x"), ok, "No resource matches")
}

func TestPageShowsOwnersAndDeletions(t *testing.T) {
	t.Parallel()
	const ok = http.StatusOK
	f := &fleet{Cluster: testcluster.New(t, 1), t: t}
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	f.change("resource", "apply", "-f", f.write("all.yml", `[{kind: tenant, name: acme, value: 1}, {kind: widget, name: a, value: 1},
		{kind: database, name: shop, owner: tenant/acme, finalizers: [cloud], value: 1}]`))
	all := says(t, p.Get("resources"), ok, "owned by tenant/acme")
	lacks(t, all, "being deleted")
	lacks(t, says(t, p.Follow(all, "tenant/acme"), ok, "Descendants tenant/acme └─ database/shop"), "widget/a")

	f.change("resource", "rm", "tenant/acme")
	all = p.Await("resources", "is being deleted, and waits for its children", "is being deleted, and waits for the finalizer cloud")
	lacks(t, says(t, p.Follow(all, "its children"), ok, "Resources owned by tenant/acme", "database/shop"), "widget/a")
}

func TestPageShowsDrift(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1, 1)
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	f.deployShop("app:1", "a")
	says(t, p.Get("stack?name=shop"), http.StatusOK, "The stack matches release 1")
	lacks(t, p.Get(""), "drifted")
	f.change("service", "update", "--detach", "--env-add", "MANUAL=<b>", "shop_api")
	says(t, p.Get("stack?name=shop"), http.StatusOK, "drifted", "has changed since release 1", "MANUAL", "<b>")
	p.Await("", "Nothing is wrong now", "drifted Stack shop changed since release 1: service shop_api")
	p.Await("stacks", "drifted")
	f.change("service", "update", "--detach", "--env-rm", "MANUAL", "shop_api")
	lacks(t, p.Get(""), "drifted")
}

// A restart replaces the tasks of a service, and a run starts a job. Confirming either twice does it only once.
func TestPageRestartsAndRuns(t *testing.T) {
	t.Parallel()
	const ok, conflict = http.StatusOK, http.StatusConflict
	f := newFleet(t, 1, 1)
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	f.serve(2, "--update-monitor", "10ms")
	shown := says(t, p.Follow(p.Await("service?name=web", "v1 2 running"), "Restart…"), ok, "service update --force web")
	says(t, p.Confirm(shown, "it hangs"), ok, "it hangs")
	says(t, p.Confirm(shown, "twice"), ok, "is not done again")
	p.Await("service?name=web", "v2 2 running", "Earlier tasks (2)", "Restart…")

	// The schedule is suspended, so that the time of day does not matter.
	f.change("service", "create", "--detach", "--name", "job", "--mode", "replicated-job", "--schedule", "17 3 * * *",
		"--schedule-suspend", "app:1")
	job := says(t, p.Get("service?name=job"), ok, "Schedule 17 3 * * * UTC, on overlap: skip, suspended")
	shown = says(t, p.Follow(job, "Run now…"), ok, "A new run of the job starts", "service update --force job")
	says(t, p.Confirm(shown, "before the move"), ok, "before the move", "Runs Outcome")
	says(t, p.Confirm(shown, "twice"), ok, "is not done again")
	says(t, p.Get("do?action=restart&id=job"), conflict, "can be run but not restarted")
}

// The list of volumes shows the services that mount them, and the overview shows a volume whose driver is missing.
func TestPageShowsVolumes(t *testing.T) {
	t.Parallel()
	const ok = http.StatusOK
	f := &fleet{Cluster: testcluster.New(t, 1), t: t}
	p := testcluster.OpenPage(t, "--socket", f.Members[0].Endpoint())
	says(t, p.Get("volumes"), ok, "There are no cluster volumes")
	f.change("volume", "create", "--driver", "absent", "--type", "mount", "--group", "<b>fast", "--required-bytes", "1g", "data")
	f.change("volume", "create", "--driver", "absent", "--availability", "pause", "spare")
	f.serve(0, "--mount", "type=cluster,source=group:<b>fast,target=/data")

	web := says(t, p.Get("service?name=web"), ok, "group:<b>fast → /data cluster")
	list := says(t, p.Follow(web, "group:&lt;b&gt;fast → /data"), ok,
		"data 1GiB requested absent <b>fast mount, single node, one task active pending creation", "web")
	if strings.Contains(list.Text(), "spare") {
		t.Errorf("the search for a group finds another volume: %s", list.Text())
	}
	says(t, p.Get("volumes?text=sp"), ok, "block, single node, one task pause", "no service")
	says(t, p.Follow(p.Await("", "pending creation Volume data"), "Volume data"), ok, "data 1GiB requested absent")
}
