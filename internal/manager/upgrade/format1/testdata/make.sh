#!/bin/bash
# Writes the fixtures beside this script. The argument is a directory with the source of cb51c7d. Needs jq.
set -euo pipefail
out=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'jobs -pr | xargs -r kill; wait; rm -rf "$work"' EXIT
mkdir -p "$1/cmd/extra" && cp "$out/extra.go" "$1/cmd/extra"
go build -C "$1" -o "$1/bin/" ./cmd/...
PATH=$1/bin:$PATH
cd "$work"

start() { # NAME PORT [FLAG…]
	managerd --state-dir "$1" --hostname "$1" --listen-control-api "unix://$work/$1.sock" \
		--listen-remote-api "127.0.0.1:$2" --log-level error "${@:3}" >"$1.out" &
	until grep -q ready "$1.out"; do kill -0 $!; sleep 0.1; done
}

deploy() { # STACK VERSION
	PASSWORD=password-$2 ctl --message "version $2" stack deploy -c - "$1" <<-END
		services: {app: {image: "app:$2", secrets: [password], configs: [page]}}
		secrets: {password: {environment: PASSWORD}}
		configs: {page: {content: "page $2"}}
	END
}

export CTL_SOCKET=unix://$work/m1.sock
start m1 24241
join=(--join-addr 127.0.0.1:24241 --join-token "$(ctl cluster token manager -q)")
start m2 24242 "${join[@]}"
member=$!
start m3 24243 "${join[@]}"
ctl network create --subnet 127.9.0.0/24 front
printf hush | ctl secret create token -
ctl service create --name web --network front --secret token --publish 8080:80 nginx:1
ctl --message second service update --image nginx:2 web
ctl cluster compact
ctl --message third service update --image nginx:3 web
deploy shop 1
ctl cluster update --snapshot-interval 1
sleep 1
ctl cluster update --snapshot-interval 10000 --label-add site=test
extra "$CTL_SOCKET" "$(ctl service ls -q --filter name=web)"
head -c 2048 /dev/zero | ctl config create zeros - # makes the log use a mask
deploy shop 2
ctl stack rollback shop 1
deploy closed 1
ctl stack rm --keep-history closed
ctl service create --name gone redis:1
ctl service rm gone
ctl service create --name odd --env 'A={{.Unknown}}' redis:1 # later versions refuse this template
ctl --message fourth service update --image nginx:4 web
for kind in node network service task secret config; do
	ctl $kind ls -q | xargs ctl -o json $kind inspect | jq -cs "flatten[] | {$kind: .}"
done >"$out/member.json"
sleep 1
kill -KILL $member

export CTL_SOCKET=unix://$work/single.sock
start single 24244 --release-driver sql=sqlite:releases.db
for version in 1 2 3; do deploy shop $version; done
ctl stack export >"$out/sqlite-releases.json"
kill $! && wait $!

rm -rf "$out/member" "$out/sqlite"
cp -r m2 "$out/member"
cp -r single "$out/sqlite"
