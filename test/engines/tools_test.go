package engines

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// traefikSteps let Traefik's swarm provider find a service. It runs in a container on the service's network, as it usually does, on the
// engine with a name. flags are those of its service.
func traefikSteps(engine, flags string) []step {
	get := `on ` + engine + ` docker exec client /app get http://proxy`
	api := get + `:8080/api/http/services/shop@swarm`
	return []step{
		// Depending on its build, it needs the loader and the C library, as the shell does.
		// Traefik itself is mounted, because importing a program of that size can outlast the timeout on a busy machine.
		{works, `tar -ch $(ldd /bin/sh | grep -o '/[^ ]*') | on ` + engine + ` docker import - traefik:1`, `^sha256:`},
		{works, `docker network create --driver overlay --attachable front`, anID},
		{works, create + `--no-resolve-image --name shop --replicas 2 --network front --label traefik.enable=true \
			--label 'traefik.http.routers.shop.rule=Path("/shop")' --label traefik.http.services.shop.loadbalancer.server.port=8080 \
			app:1 the shop`, `converged$`},
		{works, create + `--no-resolve-image --name proxy --network front --endpoint-mode dnsrr ` + flags + ` \
			--mount type=bind,src=$(realpath traefik),dst=/traefik,readonly traefik:1 /traefik \
			--api.insecure --global.checknewversion=false --providers.swarm.exposedbydefault=false \
			--providers.swarm.refreshseconds=1`, `converged$`},
		{works, `on ` + engine + ` docker run --detach --name client --network front app:1`, anID},
		{soon, get + `/shop`, `^the shop$`},
		{works, get + `/other`, `^404 page not found$`},
		{soon, api + ` | grep -o '"url":"[^"]*"'`, `^("url":"http://[\d.]+:8080"\n?){2}$`},
		{works, `docker service scale shop=3`, `converged$`},
		{soon, api + ` | grep -o '"url":"[^"]*"'`, `^("url":"http://[\d.]+:8080"\n?){3}$`},
		{works, `docker service rm shop`, `^shop$`},
		{soon, get + `/shop`, `^404 page not found$`},
	}
}

// TestDockerTraefik gives Traefik the socket of a managerd.
func TestDockerTraefik(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	traefik := findClient(t, "traefik")
	w := newWalk(t, "docker", 1)
	w.link("traefik", traefik)
	w.run(joins("worker4"))
	w.run(traefikSteps("worker4", `--mount type=bind,src=$PWD/m1.sock,dst=/var/run/docker.sock`))
}

// TestDockerToolsBesideStockSwarm gives Traefik and Prometheus the socket of an engine, as their manuals say: that of a stock swarm's
// manager, and that of a manager engine.
func TestDockerToolsBesideStockSwarm(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	traefik, promtool := findClient(t, "traefik"), findClient(t, "promtool")
	targets := map[string][]string{}
	var version string
	play := func(kind string) {
		t.Run(kind, func(t *testing.T) {
			machines := testcluster.NewMachines(t, 3)
			w := &walk{t: t, socket: "worker1", dir: testcluster.ShortDir(t), seen: map[string]bool{}, managers: &managers{machines: machines}}
			w.link("docker", findClient(t, "docker"))
			w.link("traefik", traefik)
			w.link("promtool", promtool)
			e := w.addEngine(1, machines[0], defaultEngine())
			socket := filepath.Join(e.dir, "docker.sock")
			version = e.apiVersion()
			first := step{works, `docker swarm init --advertise-addr ` + machines[0].IP, `is now a manager`}
			if kind == "holdfast" {
				w.managers = newManagersWith(t, machines, map[int][]string{0: {"--hostname", "worker1"}})
				first = step{soon, `ctl node join-engine --manager`, `\w`}
			}
			w.write("sockets", strings.Join(w.managers.sockets, ","))
			w.run([]step{first})
			targets[kind] = w.discover()
			w.run(traefikSteps("worker1", `--constraint node.role==manager --mount type=bind,src=`+socket+`,dst=/var/run/docker.sock`))
		})
	}
	play("holdfast")
	var want []string
	if r := newRecording(t, version); !r.load(&want) {
		play("stock")
		want = targets["stock"]
		defer r.save(want)
	}
	if got := targets["holdfast"]; len(want) == 0 || !slices.Equal(got, want) {
		t.Errorf("Prometheus finds\n%s\nand in a stock swarm\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// varying matches what differs between any two swarms: IDs, and the addresses that were given out.
var varying = regexp.MustCompile(`\b([0-9a-z]{25}|[0-9a-f]{64})\b|\b10\.0\.\d+\.\d+|:237[78]\b`)

// discover returns the labels of the targets that Prometheus's dockerswarm_sd finds on worker1, with a service there.
func (w *walk) discover() (targets []string) {
	w.t.Helper()
	w.write("prometheus.yml", fmt.Sprintf(`scrape_configs:
- job_name: all
  dockerswarm_sd_configs: [{host: %[1]q, role: nodes}, {host: %[1]q, role: services}, {host: %[1]q, role: tasks}]
`, "unix://"+filepath.Join(w.dir, "worker1.sock")))
	w.run([]step{
		{works, `docker network create --driver overlay --label a=b back`, anID},
		{works, create + `--no-resolve-image --name web --replicas 2 --label a=b --container-label c=d --network back app:1`, `converged$`},
	})
	var found []struct{ DiscoveredLabels map[string]string }
	r := w.shell(`promtool check service-discovery --timeout 8s prometheus.yml all`)
	if err := json.Unmarshal([]byte(r.Out), &found); err != nil {
		w.t.Fatalf("%v: %s%s", err, r.Out, r.Err)
	}
	for _, target := range found {
		labels := target.DiscoveredLabels
		if host, ok := labels["__meta_dockerswarm_node_hostname"]; ok && host != "worker1" { // a manager without an engine
			continue
		}
		var pairs []string
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			pairs = append(pairs, strings.TrimPrefix(key, "__meta_dockerswarm_")+"="+varying.ReplaceAllString(labels[key], "*"))
		}
		targets = append(targets, strings.Join(pairs, " "))
	}
	w.run([]step{{works, `docker service rm web`, `^web$`}})
	slices.Sort(targets)
	return targets
}
