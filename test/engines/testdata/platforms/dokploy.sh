#!/bin/sh
# Stands in for the installer of Dokploy 0.30. It makes the same docker calls in the same order, with the test's image and paths.
docker swarm leave --force 2>/dev/null
docker swarm init --advertise-addr "$(ip -brief -4 addr show eth0 | grep -o '[0-9.]*/' | tr -d /)" || exit 1
docker network rm -f dokploy-network 2>/dev/null

set -e
docker network create --driver overlay --attachable dokploy-network
for name in dokploy_postgres_password dokploy_auth_secret; do echo hidden | docker secret create $name -; done
create='docker service create --detach --no-resolve-image --network dokploy-network --secret dokploy_postgres_password'
$create --name dokploy-postgres --constraint node.role==manager --mount type=volume,source=dokploy-postgres,target=/data app:1 postgres
$create --name dokploy --constraint 'node.role == manager' --mount type=volume,source=dokploy,target=/data --secret dokploy_auth_secret \
	--mount "type=bind,source=$ENGINE/docker.sock,target=/docker.sock" --publish published=3000,target=8080,mode=host \
	--replicas 1 --update-parallelism 1 --update-order stop-first app:1 dokploy
docker run --detach --name dokploy-traefik --restart always --network dokploy-network --publish 80:8080 app:1 traefik
