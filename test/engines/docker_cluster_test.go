package engines

// The steps of TestDockerWalk that concern the cluster, its nodes and its sockets. Later steps rely on earlier ones.

var swarmSteps = []step{
	{works, `docker version`, `Server:.*Holdfast.*minimum version 1\.24`},
	{works, `docker info`, `Swarm: active.*Is Manager: true.*Managers: 3\n Nodes: 5`},
	{fails, `docker ps`, `--docker-engine`},
	{fails, `docker swarm init`, `already part of a swarm`},
	{fails, `docker swarm join --token $(docker swarm join-token -q manager) $(cat m1.ip):2377`, `already part of a swarm`},
	{fails, `docker swarm leave --force`, `ctl member rm`},
	{works, `docker swarm join-token --quiet worker | tee old-token | cmp - <(ctl cluster token -q worker)`, `^$`},
	{works, `docker swarm join-token --quiet --rotate worker | grep -vFf old-token`, `^SWMTKN-1-\S+$`},
	{works, `docker swarm update --task-history-limit 7 --cert-expiry 72h`, `^Swarm updated\.$`},
	{works, `docker info`, `Task History Retention Limit: 7\n.*Expiry Duration: 3 days`},
	{fails, `docker swarm update --cert-expiry 1s`, `daemon: .*expiry`},
}

var nodeSteps = []step{
	{works, `docker node ls`, `m0 Ready \w+ Leader.*\* m1 Ready \w+ Reachable.*m2 Ready \w+ Reachable.*worker4 Ready Active \d+\.\d+.*worker5 Ready`},
	{works, `docker node ls --filter role=worker --format '{{.Hostname}}'`, `^worker4\nworker5$`},
	{fails, `docker node ls --filter bogus=1`, `invalid filter 'bogus'`},
	{works, `docker node inspect --pretty self`, `Hostname: m1\n.*Raft Status: Reachable\n Leader: No`},
	{works, `docker node inspect --pretty worker4`, `State: Ready.*Operating System: linux.*CPUs: [1-9].*Engine Version: \d`},
	{fails, `docker node inspect nosuch`, notFound("node", "nosuch")},
	{works, `docker node update --label-add zone=a worker4`, `^worker4$`},
	{works, `docker node ls --filter node.label=zone=a --filter membership=accepted --format '{{.Hostname}}'`, `^worker4$`},
	{fails, `docker node update --availability bogus worker4`, `daemon: .*bogus`},
	{fails, `docker node promote nosuch`, notFound("node", "nosuch")},
	{works, `docker node demote worker4`, `already a worker`},
	{fails, `docker node demote m0`, `ctl member rm`},
	{fails, `docker node ps nosuch`, notFound("node", "nosuch")},
	{fails, `docker node rm worker4`, `is not down`},
}

var engineSteps = []step{
	{works, `on m2 docker version`, `Server:.*Engine:.*containerd:.*Holdfast:`},
	{works, `on m2 docker info --format '{{.Name}} {{.Images}} {{.Swarm.ControlAvailable}} {{.Swarm.Nodes}}'`, `^worker4 1 true 5$`},
	{works, `echo through | on m2 docker run --rm --interactive --network none app:1 cat`, `^through$`},
	{works, `on m2 docker run --detach --name box --network back app:1`, anID},
	{works, `echo inside | on m2 docker exec --interactive box /app cat`, `^inside$`},
	{works, `mkdir context; printf 'FROM app:1\nCOPY Dockerfile /' >context/Dockerfile; DOCKER_BUILDKIT=0 on m2 docker build --tag built:1 context`, `tagged built:1$`},
	{works, `on m2 docker images --format '{{.Repository}}:{{.Tag}}' | sort`, `^app:1\napp:2\nbuilt:1$`},
	{works, `on m2 docker volume create data; on worker4 docker volume ls --quiet; on m2 docker volume rm data`, `^data\ndata\ndata$`},
	{works, `on m2 docker inspect --format '{{.Spec.Name}}' web; on m2 docker inspect --format '{{.Name}}' box`, `^web\n/box$`},

	{works, `on m2 docker network create --driver overlay --attachable wide`, anID},
	{works, `on m2 docker network create near`, anID},
	{fails, `on m2 docker network create wide`, `already exists`},
	{fails, `on m2 docker network create --driver overlay near`, `already exists`},
	{works, `on m2 docker network ls --format '{{.Name}} {{.Scope}}' | grep -w 'back\|near\|wide'`, `^back swarm\nnear local\nwide swarm$`},
	{works, `on m2 docker network connect wide box`, `^$`},
	{fails, `on m2 docker network connect wide nosuch`, `No such container: nosuch`},
	{works, `on m2 docker network inspect --format '{{range .Containers}}{{.Name}} {{end}}' wide`, `\bbox\b`},
	{fails, `on m2 docker network rm wide`, `in use`},
	{works, `on m2 docker network disconnect wide box`, `^$`},
	{fails, `on m2 docker network disconnect near box`, `is not connected`},
	{works, `on m2 docker rm --force box`, `^box$`},
	{soon, `on m2 docker network rm wide`, `^wide$`},
	{works, `on m2 docker network prune --force`, `\bnear\b`},
	{works, `on m2 ` + pastEvents + `--filter event=create --format '{{.Scope}} {{.Type}} {{.Actor.Attributes.name}}' | sort`, `local container box\n.*swarm network wide\n`},
}

var tlsSteps = []step{
	{works, `ctl cluster client-cert --docker-dir alice alice; ctl cluster client-cert --docker-dir bob --read-only bob; ls bob`, `ca.pem\ncert.pem\nkey.pem$`},
	{works, `as alice docker service update --detach --label-add by=tls web`, `^web$`},
	{works, `ctl service history web`, `alice`},
	{works, `as alice docker config inspect --pretty key`, `hidden`},
	{works, `as bob docker service ls`, `web replicated`},
	{works, `as bob docker node ls`, `worker4 Ready`},
	{works, `as bob docker config inspect --pretty key`, `Name: key\n.*Data:$`},
	{works, `as bob docker swarm join-token --quiet manager`, `^hidden-because-this-certificate-may-not-read-join-tokens$`},
	{works, `as bob docker swarm ca`, `BEGIN CERTIFICATE`},
	{fails, `as bob docker swarm join-token --rotate worker`, denied},
	{fails, `as bob docker swarm ca --rotate`, denied},
	{fails, `as bob docker swarm unlock-key`, denied},
	{fails, `as bob docker service rm web`, denied},
	{fails, `as bob docker service logs web`, denied},
	{fails, `mkdir nobody; cp bob/ca.pem nobody; as nobody docker service ls`, unknown},
}

const (
	denied = `daemon: bob may only read`
	// In TLS 1.3 a client sends its request before it learns that it is refused, so it may see only that the connection has ended.
	unknown = `certificate|broken pipe|connection reset`
)

var keySteps = []step{
	{works, `docker swarm ca | tee old-ca`, `^-----BEGIN CERTIFICATE-----\n.*END CERTIFICATE-----$`},
	{works, `tasks web >before; docker swarm ca --rotate`, `rotated TLS certificates.*END CERTIFICATE-----$`},
	{works, `docker swarm ca | grep -cvFf old-ca`, `^[1-9]`},
	{soon, `docker node ls --format '{{.Status}} {{.TLSStatus}}'`, `^(Ready Ready\n?){5}$`},
	{fails, `docker swarm ca >alice/ca.pem; as alice docker service ls`, unknown},
	{works, `ctl cluster client-cert --docker-dir carol carol; as carol docker service ls`, `web replicated`},

	{fails, `docker swarm unlock-key`, `no unlock key is set`},
	{fails, `docker swarm unlock`, `swarm is not locked`},
	{works, `docker swarm update --autolock | grep -o 'SWMKEY.*' | tee old-key`, `^SWMKEY-1-\S+$`},
	{works, `docker swarm unlock-key --quiet --rotate | grep -vFf old-key | tee unlock-key`, `^SWMKEY-1-\S+$`},
	// Each manager locks its directory with the new key alone once it has heard that the key was shown.
	{soon, `cat $(sed 's|unix://||g; s|\.sock,\?|/data-keys.json |g' sockets) |
		grep -io '"former"\|"locked": true'`, `^("locked": true\n?){3}$`},
}

var unlockSteps = []step{
	{soon, `for m in m1 m2; do on $m docker info --format '{{.Swarm.LocalNodeState}}'; done`, `^locked\nlocked$`},
	{fails, `docker stack ls`, `needs to be unlocked`},
	{fails, `docker stack services shop`, `needs to be unlocked`},
	{works, `on m2 docker images --quiet app:1`, anID},
	{fails, `echo nonsense | docker swarm unlock`, `daemon: .*key`},
	{fails, `docker swarm unlock <old-key`, `daemon: .*key`},
	{works, `docker swarm unlock <unlock-key`, `^$`},
	{soon, `docker node ls --format '{{.Status}}'`, `^(Ready\n?){5}$`},
	{works, `tasks web | diff before -`, `^$`},
	{works, `docker swarm update --autolock=false`, `^Swarm updated\.$`},
}

var leaveSteps = []step{
	{fails, `docker secret rm key`, `in use.*web`},
	{fails, `docker config rm key`, `in use.*web`},
	{fails, `docker network rm back`, `in use`},
	{works, `docker service rm web`, `^web$`},
	{fails, `docker service rm web`, notFound("service", "web")},
	{soon, `running web`, `^$`},
	{works, `on worker5 docker swarm leave`, `^Node left the swarm\.$`},
	{soon, `docker node ls`, `worker5 Down`},
	{works, `docker node rm worker5`, `^worker5$`},
	{works, `docker node promote worker4`, `promoted to a manager`},
	{soon, `on worker4 docker node ls`, `\* worker4 Ready Active Reachable`},
	{fails, `docker node rm --force worker4`, `demote`},
	{works, `docker node demote worker4`, `demoted`},
	{works, `docker node rm --force worker4`, `^worker4$`},
	{works, `docker node ls --format '{{.Hostname}}'`, `^m0\nm1\nm2$`},
}
