package engines

import (
	"testing"

	"holdfast/internal/prereq"
)

// withEachCLI runs a test with each docker CLI that scripts/programs unpacks.
func withEachCLI(t *testing.T, test func(t *testing.T, cli string)) {
	t.Helper()
	prereq.Long(t)
	t.Parallel()
	for _, cli := range []string{oldestCLI, "docker", "docker-29"} {
		t.Run(cli, func(t *testing.T) {
			t.Parallel()
			test(t, cli)
		})
	}
}

const oldestCLI = "docker-20.10"

// joins lets an engine join with the command that the docker CLI prints.
func joins(worker string) []step {
	return []step{
		{works, `docker swarm join-token worker | tee invitation`, `docker swarm join --token SWMTKN-1-\S+ [\d.]+:2377$`},
		{works, `on ` + worker + ` docker swarm join $(grep -o -e '--token.*' invitation)`, `joined a swarm as a worker`},
		{soon, `docker node ls`, worker + ` Ready Active`},
	}
}

// TestDockerBriefly takes a service through its life with the default docker CLI.
func TestDockerBriefly(t *testing.T) {
	t.Parallel()
	w := newWalk(t, "docker", 1)
	w.run(joins("worker4"))
	w.run([]step{
		{works, `printf hidden | docker secret create key -`, anID},
		{works, create + `--name web --secret key app:1 first`, `converged$`},
		{works, `docker service ls`, `web replicated 1/1 app:1$`},
		{soon, `docker service logs web`, `^web\.1\.\w+@worker4 \| first hidden <nil>$`},
		{works, `docker service update --args second web`, `converged$`},
		{works, `on m2 docker ps --no-trunc --format '{{.Command}}'`, `^"/app second"$`},
		{fails, `docker secret rm key`, `in use.*web`},
		{works, `docker service rm web`, `^web$`},
		{fails, `docker service rm web`, notFound("service", "web")},
		{works, pastEvents + `--filter type=service --format '{{.Action}}'`, `^create\n(update\n)+remove$`},
	})
}

// TestDockerWalk runs every Swarm subcommand of the docker CLI, so that it works and so that it fails.
func TestDockerWalk(t *testing.T) {
	withEachCLI(t, func(t *testing.T, cli string) {
		w := newWalk(t, cli, 2)
		w.write("stack.yml", dockerStack)
		w.run(joins("worker4"))
		w.run(joins("worker5"))
		w.run(swarmSteps)
		w.run(nodeSteps)
		w.run(dataSteps("secret", `^$`))
		w.run(dataSteps("config", `^"Data": "aGlkZGVu"$`))
		w.run(networkSteps)
		w.run(serviceSteps)
		w.run(modeSteps)
		w.run(logSteps)
		w.run(eventSteps)
		w.run(stackSteps)
		if cli != oldestCLI {
			w.run(newerStackSteps)
		}
		w.run(engineSteps)
		w.run(tlsSteps)
		w.run(keySteps)
		w.restartManagers()
		w.run(unlockSteps)
		w.run(leaveSteps)
		w.checkComplete()
	})
}

// TestDockerTraefik lets Traefik's swarm provider find a service. It runs in a container on the service's network, as it usually does.
func TestDockerTraefik(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	traefik := findClient(t, "traefik")
	w := newWalk(t, "docker", 1)
	w.link("traefik", traefik)
	w.run(joins("worker4"))
	const get = `on worker4 docker exec client /app get http://proxy`
	const api = get + `:8080/api/http/services/shop@swarm`
	w.run([]step{
		// Depending on its build, it needs the loader and the C library, as the shell does.
		{works, `tar -ch traefik $(ldd /bin/sh | grep -o '/[^ ]*') | on worker4 docker import - traefik:1`, `^sha256:`},
		{works, `docker network create --driver overlay --attachable front`, anID},
		{works, create + `--name shop --replicas 2 --network front --label traefik.enable=true --label 'traefik.http.routers.shop.rule=Path("/shop")' \
			--label traefik.http.services.shop.loadbalancer.server.port=8080 app:1 the shop`, `converged$`},
		{works, create + `--name proxy --network front --endpoint-mode dnsrr --mount type=bind,src=$PWD/m1.sock,dst=/var/run/docker.sock traefik:1 /traefik \
			--api.insecure --global.checknewversion=false --providers.swarm.exposedbydefault=false --providers.swarm.refreshseconds=1`, `converged$`},
		{works, `on worker4 docker run --detach --name client --network front app:1`, anID},
		{soon, get + `/shop`, `^the shop$`},
		{works, get + `/other`, `^404 page not found$`},
		{soon, api + ` | grep -o '"url":"[^"]*"'`, `^("url":"http://[\d.]+:8080"\n?){2}$`},
		{works, `docker service scale shop=3`, `converged$`},
		{soon, api + ` | grep -o '"url":"[^"]*"'`, `^("url":"http://[\d.]+:8080"\n?){3}$`},
		{works, `docker service rm shop`, `^shop$`},
		{soon, get + `/shop`, `^404 page not found$`},
	})
}
