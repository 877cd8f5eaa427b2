package engines

import (
	"testing"

	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// withEachCLI runs a test with each docker CLI that scripts/programs unpacks.
func withEachCLI(t *testing.T, test func(t *testing.T, cli string)) {
	t.Helper()
	prereq.Long(t)
	t.Parallel()
	for _, cli := range []string{oldestCLI, "docker", "docker-29"} {
		t.Run(cli, func(t *testing.T) {
			if cli != "docker" {
				testcluster.OnlyIfWide(t)
			}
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
