#!/bin/sh
# Stands in for the installer of CapRover 1.15, and for the first start of its service. It makes the same requests with the docker CLI.
# $1 is CapRover's directory. The ports differ, so that Dokploy can run on the same machine.
set -e
if grep -qs '"useExistingSwarm": *true' "$1/data/config-override.json"; then
	docker info --format '{{.Swarm.Cluster.ID}}'
else
	docker swarm init
fi
leader=$(docker node ls --format '{{.ID}} {{.ManagerStatus}}' | sed -n 's/ Leader$//p')
create() { docker service create --detach --no-resolve-image --constraint "node.id == $leader" "$@"; }
create --name captain-captain --mount "type=bind,source=$1,target=/captain" --publish published=3001,target=8080,mode=host \
	--mount "type=bind,source=$ENGINE/docker.sock,target=/docker.sock" --reserve-memory 100M app:1 captain

test "$(docker node inspect --format '{{.Spec.Role}}' "$leader")" = manager
docker network create --driver overlay --attachable captain-overlay-network
echo hidden | docker secret create captain-salt -
docker service update --detach --network-add captain-overlay-network --secret-add captain-salt captain-captain
create --name captain-nginx --network captain-overlay-network --publish published=81,target=8080,mode=host app:1 nginx
