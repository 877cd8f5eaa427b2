package engines

// The steps of TestDockerWalk that concern services and what they use. Later steps rely on earlier ones.

const (
	anID = `^[0-9a-z]{12,64}$`
	// The CLI watches new tasks for the time of the monitor, 5 s by default.
	create     = `docker service create --update-monitor 1s --rollback-monitor 1s `
	pastEvents = `docker events --since 1h --until $(date +%s.%N) `
)

// notFound matches our text, and the one that CLI 20.10 prints in its place if the status is 404.
func notFound(noun, name string) string {
	return noun + " " + name + " not found|No such " + noun + ": " + name
}

// dataSteps leave a secret or config named key. data is what inspect shows of its content.
func dataSteps(noun, data string) []step {
	docker := "docker " + noun
	return []step{
		{works, `printf hidden | ` + docker + ` create --label a=b key -`, anID},
		{works, `printf other | ` + docker + ` create spare -`, anID},
		{fails, `printf again | ` + docker + ` create key -`, `key.* already exists`},
		{works, docker + ` ls`, ` key .*ago.* spare `},
		{works, docker + ` ls --filter label=a=b --format '{{.Name}}'`, `^key$`},
		{fails, docker + ` ls --filter bogus=1`, `[Ii]nvalid filter 'bogus'`},
		{works, docker + ` inspect --pretty key`, `Name: key\nLabels:\n - a=b`},
		{works, docker + ` inspect key | sed -n /Data/p`, data},
		{works, docker + ` rm spare`, `^spare$`},
		{fails, docker + ` rm spare`, notFound(noun, "spare")},
		{fails, docker + ` inspect spare`, notFound(noun, "spare")},
	}
}

var networkSteps = []step{
	{works, `docker network create --driver overlay --attachable --subnet 10.9.0.0/24 --label a=b back`, anID},
	{works, `docker network create --driver overlay spare`, anID},
	{fails, `docker network create --driver overlay back`, `back.* already exists`},
	{works, `docker network ls --filter driver=overlay`, `back overlay swarm.*spare overlay swarm`},
	{fails, `docker network ls --filter bogus=1`, `[Ii]nvalid filter 'bogus'`},
	{works, `docker network inspect --format '{{.Attachable}} {{.Labels.a}} {{(index .IPAM.Config 0).Subnet}}' back`, `^true b 10\.9\.0\.0/24$`},
	{works, `docker network rm spare`, `^spare$`},
	{fails, `docker network rm spare`, notFound("network", "spare")},
	{fails, `docker network inspect spare`, notFound("network", "spare")},
	{fails, `docker network prune --force`, `--docker-engine`},
}

// Commands that wait are followed by a look at the engines, which must not need a second try.
var serviceSteps = []step{
	{works, create + `--name web --replicas 2 --update-parallelism 0 --rollback-parallelism 0 --network back --secret key --config key app:1 first`, `2 out of 2 tasks.*converged$`},
	{works, `running web`, `^(/app first\n?){2}$`},
	{fails, create + `--name web app:1`, `web.* already exists`},
	{fails, create + `--name 'bad name' app:1`, `daemon: .*name`},
	{works, `docker service ls`, `web replicated 2/2 app:1$`},
	{fails, `docker service ls --filter bogus=1`, `[Ii]nvalid filter 'bogus'`},
	{works, `docker service inspect --pretty web`, `Name: web\n.*Replicas: 2\n.*Args: first.*Source: key.*Networks: (back|\w{25}) `}, // CLI 29 does not find the name
	{works, `docker inspect --format '{{(index .Endpoint.VirtualIPs 0).Addr}}' web`, `^10\.9\.0\.\d+/24$`},
	{fails, `docker service inspect nosuch`, `no such service: nosuch`},
	{works, `docker service ps web`, `web\.1 app:1 worker\d Running Running.*web\.2 app:1 worker\d Running Running`},
	{fails, `docker service ps nosuch`, `no such service: nosuch`},
	{works, `docker node ps --format '{{.Name}} {{.Node}}' worker5`, `^web\.\d worker5$`},
	{fails, `docker service rollback web`, `does not have a previous spec`},

	{works, `docker service scale web=3`, `3 out of 3 tasks.*converged$`},
	{works, `running web`, `^(/app first\n?){3}$`},
	{works, `docker service update --image app:2 --args second web`, `converged$`},
	{works, `running web`, `^(/app second\n?){3}$`},
	{works, `docker service rollback web`, `rollback: (manually requested rollback|rollback completed).*converged`},
	{works, `running web`, `^(/app first\n?){3}$`},

	// A constraint moves only the tasks whose node does not fit.
	{works, `tasks web >before; docker service update --constraint-add node.role==worker web`, `converged$`},
	{works, `tasks web | diff before -`, `^$`},
	{works, `docker service update --constraint-add node.labels.zone==a web`, `converged$`},
	{works, `docker service ps --filter desired-state=running --format '{{.Node}} {{.CurrentState}}' web`, `^(worker4 Running [\w ]+\n?){3}$`},

	// What Docker's JSON has no words for stays, and the way through that JSON changes nothing that would restart a task.
	{works, `ctl service create --name ours --rebalance --start-deadline 7m --update-progress-deadline 9m --update-monitor 1s --network back --secret key app:1`, `\w`},
	{works, `tasks ours >before; docker service update --label-add a=b --update-delay 1s ours`, `converged$`},
	{works, `tasks ours | diff before -`, `^$`},
	{works, `ctl service inspect ours | sed -n '/^  "spec"/,/^  }/p'`, `"a": "b".*"540s".*"rebalance": true.*"420s"`},

	{fails, `docker service update --update-monitor 20s --args exit ours`, `service update paused`},
	{works, `docker service ps --no-trunc ours`, `Failed .*non-zero exit \(3\)`},
	{works, `docker service rollback ours`, `converged`},
	{works, `docker service update --update-monitor 20s --update-failure-action rollback --args exit ours`, `rollback: .*converged`},
	// The CLI may return early. It compares the time since it saw the failing task run with the monitor period that the rollback restores.
	{soon, `running ours`, `^/app$`},
	{works, `docker service rm ours`, `^ours$`},
	{fails, `docker service update --force ours`, notFound("service", "ours")},
}

var modeSteps = []step{
	{works, create + `--name agent --mode global --network back --publish mode=host,published=8081,target=8080 app:1 agent`, `2 out of 2 tasks.*converged$`},
	{works, `running agent`, `^(/app agent\n?){2}$`},
	{works, `docker service ps agent`, `agent\.\w{25} app:1 worker\d Running Running .*:8081->8080/tcp`},
	{fails, `docker service scale agent=3`, `scale can only be used with replicated`},
	{works, `docker service create --name batch --mode replicated-job --replicas 3 --max-concurrent 2 app:1 true`, `job complete$`},
	{works, `docker service create --name each --mode global-job app:1 true`, `job complete$`},
	{works, `docker service ls`, `agent global 2/2 .*batch replicated job 0/2 \(3/3 completed\).*each global job 0/0 \(2/2 completed\)`},
	{works, `docker service update --force batch`, `job complete$`},
	{works, `docker service update --force each`, `job complete$`},
	{works, `docker service ls`, `batch [^\n]*\(3/3 completed\).*each [^\n]*\(2/2 completed\)`},
	{works, `docker node update --availability drain worker5`, `^worker5$`},
	{soon, `docker service ls --filter mode=global --format '{{.Replicas}}'; running agent`, `^1/1\n/app agent$`},
	{works, `docker service rm agent batch each`, `^agent\nbatch\neach$`},
	{works, `docker node update --availability active worker5`, `^worker5$`},
}

var logSteps = []step{
	{works, create + `--name talk --replicas 2 --secret key app:1 $'one\ntwo'`, `converged$`},
	{soon, `docker service logs talk`, `^(talk\.[12]\.\w{12}@worker[45] \| (one|two hidden <nil>)\n?){4}$`},
	{works, `docker service logs --raw --tail 1 talk`, `^(two hidden <nil>\n?){2}$`},
	{works, `docker service logs --raw --since $(date +%s.%N) talk`, `^$`},
	{works, `docker service logs --raw --timestamps $(tasks talk | tail -n 1)`, `^[\dT:.-]+Z one\n[\dT:.-]+Z two hidden <nil>$`},
	{fails, `docker service logs nosuch`, `no such task or service: nosuch`},
	{starts, `exec docker service logs --follow talk >followed`, ``},
	{soon, `grep -c two followed`, `^2$`},
	{works, `docker service scale --detach talk=3`, `^talk scaled to 3$`},
	{soon, `cat followed`, `talk\.3\.\w+@worker\d \| two hidden <nil>$`},
	{works, create + `--name terminal --tty --secret key app:1 typed`, `converged$`},
	{soon, `docker service logs --raw terminal`, `^typed hidden <nil>$`},
	{works, `docker service rm talk terminal`, `^talk\nterminal$`},
}

var eventSteps = []step{
	{works, pastEvents + `--filter service=web`, `service create \w+ \(name=web\).*replicas.new=3, replicas.old=2.*image.new=app:2, image.old=app:1.*updatestate.new=completed`},
	{works, pastEvents + `--filter type=node`, `availability.new=drain, availability.old=active, name=worker5`},
	{works, pastEvents + `--format '{{.Type}}' | sort -u`, `^config\nnetwork\nnode\nsecret\nservice$`},
	{works, pastEvents + `--filter type=task --filter event=failed`, `task failed \w+ \([^\n]*exitCode=3[^\n]*name=ours\.1`},
	{works, `date +%s.%N >since; echo 1 | docker config create between -; date +%s.%N >until; docker config rm between`, `between$`},
	{works, `docker events --since $(cat since) --until $(cat until) --filter type=config`, `^\S+ config create \w+ \(name=between\)$`},
	{starts, `exec docker events --since $(cat until) --filter type=config --filter type=task >events`, ``},
	{soon, `cat events`, `config remove \w+ \(name=between\)`},
	{works, `docker service scale --detach web=4`, `^web scaled to 4$`},
	{soon, `cat events`, `task running \w+ \([^\n]*name=web\.4, node=worker4`},
}

const dockerStack = `
version: "3.8"
services:
  web:
    image: app:1
    command: ["${SAYS:-first}"]
    secrets: [key]
    configs: [page]
    deploy: {replicas: 2, update_config: {monitor: 1s, parallelism: 2}}
secrets: {key: {file: key}}
configs: {page: {file: key}}
`

var stackSteps = []step{
	{works, `printf hidden >key; docker stack deploy -c stack.yml shop`, `Creating network shop_default\nCreating secret shop_key\nCreating config shop_page\nCreating service shop_web$`},
	{works, `docker stack ls --format '{{.Name}} {{.Services}}'`, `^shop 1$`},
	{soon, `docker service ls`, `shop_web replicated 2/2`},
	{works, `docker stack services --format '{{.Name}} {{.Replicas}}' shop`, `^shop_web 2/2$`},
	{works, `docker stack ps shop`, `shop_web\.1 app:1 worker\d Running Running.*shop_web\.2`},
	{fails, `docker stack ps nosuch`, `nothing found in stack: nosuch`},
	{soon, `ctl stack history shop`, `\n1 [^\n]*deployed`},
	{works, `SAYS=second docker stack deploy --prune -c stack.yml shop`, `Updating service shop_web`},
	{soon, `running shop_web`, `^(/app second\n?){2}$`},
	{soon, `ctl stack history shop`, `\n2 [^\n]*deployed`},
	{works, `ctl stack rollback shop --to 1`, `release 3`},
	{works, `running shop_web`, `^(/app first\n?){2}$`},
	{works, `tasks shop_web >before; docker stack deploy -c stack.yml shop`, `Updating service shop_web`},
	{works, `docker service scale shop_web=2 >&2; tasks shop_web | diff before -`, `^$`},
	{fails, `printf changed >key; docker stack deploy -c stack.yml shop`, `failed to update secret shop_key: .*(?i:labels)`},
	{works, `docker service create --detach --name guest --replicas 0 --secret shop_key app:1`, anID},
	{fails, `docker stack rm shop`, `Failed to remove secret .*in use.*guest`},
	{works, `docker service rm guest`, `^guest$`},
	{works, `docker stack rm shop`, `^Removing secret shop_key$`},
	{works, `docker stack ls --format '{{.Name}}'`, `^$`},
}

// newerStackSteps use what CLI 20.10 lacks.
var newerStackSteps = []step{
	{works, `SAYS=third docker stack config -c stack.yml`, `- third`},
	{fails, `docker stack config -c nosuch.yml`, `no such file`},
	{works, `docker stack deploy --detach=false -c stack.yml blog`, `2 out of 2 tasks.*converged$`},
	{works, `running blog_web`, `^(/app first\n?){2}$`},
	{works, `SAYS=second docker stack deploy --detach=false -c stack.yml blog`, `converged$`},
	{works, `running blog_web`, `^(/app second\n?){2}$`},
	{works, `docker stack rm --detach=false blog`, `^Removing service blog_web\n.*Removing network blog_default$`},
	{works, `running blog_web`, `^$`},
}
