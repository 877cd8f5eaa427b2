package gallery

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"holdfast/api"
	"holdfast/cmd/ctl/internal/testsupport/simcluster"
)

const compose = `
services:
  web:
    image: registry.example.com/shop/web:%s
    command: ["serve", "--port", "80"]
    ports: ["8080:80"]
    environment: {MODE: prod, WORKERS: "%d"}
    networks: {front: {aliases: [www]}, back: {}}
    configs: [{source: site, target: /etc/site.conf}]
    healthcheck: {test: [CMD, curl, localhost], interval: 10s}
    deploy:
      replicas: 3
      labels: {%s}
      update_config: {parallelism: 2, order: start-first, monitor: 3s}
      resources: {limits: {cpus: "0.5", memory: %dM}, reservations: {memory: 32M}}
  db:
    image: postgres:17
    networks: [back]
    secrets: [password]
    volumes: ["data:/var/lib/postgresql/data"]
networks: {front: {}, back: {}}
volumes: {data: {}}
configs: {site: {file: site.conf}}
secrets: {password: {file: password}}
`

// behave gives each image of the site its program.
func behave(c *simcluster.Container) simcluster.Behavior {
	b := simcluster.Behavior{Boot: time.Second}
	switch {
	case strings.HasSuffix(c.Image, ":broken"):
		b.Exit, b.Lifetime = api.TaskState_FAILED, time.Second
	case strings.HasSuffix(c.Image, ":unhealthy"):
		b.IsUnhealthy, b.Error = true, "task: non-zero exit (137): dockerexec: unhealthy container"
	case strings.HasSuffix(c.Image, ":late"): // it exits with 0 when its health check stops it
		b.Exit, b.Lifetime = api.TaskState_COMPLETE, 5*time.Minute
	case strings.HasSuffix(c.Image, ":typo"):
		b.IsRejected = true
	case strings.HasPrefix(c.Service, "report"):
		b.Exit, b.Lifetime, b.Error = api.TaskState_FAILED, time.Second, "task: non-zero exit (3)"
	case c.Desired == api.TaskState_COMPLETE:
		b.Exit, b.Lifetime = api.TaskState_COMPLETE, time.Second
	}
	return b
}

// A site is a stage with simulated engines and time.
type site struct {
	*stage
	cluster *simcluster.Cluster
}

func playSite(t *testing.T, f form) *stage {
	time.Sleep(time.Until(time.Date(2027, 1, 4, 10, 0, 0, 0, time.UTC)))

	e := &engines{}
	s := site{stage: newStage(t, f), cluster: simcluster.New(t, simcluster.Config{
		Engines: []string{"host1", "host2", "host4", "host10"}, Managers: []string{"host1", "host2", "host3"},
		Lifelike: true, Register: e.register, Stagger: 107 * time.Millisecond, Unhurried: true, Behavior: behave,
	})}
	s.dial, s.environ = s.cluster.Manager.Dial, append(s.environ, "CTL_SOCKET=unix:///nonexistent/control.sock")
	e.client = s.connect("unix:///nonexistent/control.sock")
	if f == pictured {
		s.skipToFirstRevision(e.client)
	}

	for _, chapter := range []func(){s.deploy, s.update, s.fail, s.look, s.maintain, s.store, s.owners, s.mistakes, s.remove, s.help} {
		chapter()
	}
	return s.stage
}

func (s site) deploy() {
	s.begin("01-deploy")
	s.read(0, "service ls", "stack ls")

	s.write("site.conf", "listen 80;\nworkers 4;\n")
	s.write("password", "not shown\n")
	s.write("v1.yml", fmt.Sprintf(compose, "1", 4, "", 128))
	s.change(0, "network create --driver overlay --ingress ingress")
	s.read(0, "stack config -c $DIR/v1.yml", "stack deploy --dry-run -c $DIR/v1.yml shop")
	s.change(0,
		"stack deploy -c $DIR/v1.yml shop",
		"network create --driver overlay backend",
		"secret create api-key $DIR/password",
		"config create api.conf $DIR/site.conf",
		"service create --name api --replicas 2 --publish 9000:9000 --network backend --secret api-key --config api.conf api:1",
		"service create --name blog --replicas 3 --update-canary 1 web:1",
		"service create --name monitoring_node-exporter --mode global --publish 9100:9100 --publish 7000-7005:7000-7005 "+
			"--publish 8125:8125/udp registry.example.com/prometheus/node-exporter:v1.8.2",
		"service create --name migrate --mode replicated-job api:1",
		"service create --name backup --mode replicated-job --schedule '0 2 * * *' backup:1",
		"volume create --driver csi --type mount --required-bytes 10g archive",
	)
}

func (s site) update() {
	s.begin("02-update")
	s.write("v2.yml", fmt.Sprintf(compose, "2", 8, "", 256))
	s.read(1, "stack diff -c $DIR/v2.yml shop")
	s.change(0, "stack deploy --detach -m 'more workers' -c $DIR/v2.yml shop", "stack wait shop")

	s.write("v3.yml", fmt.Sprintf(compose, "3", 8, `holdfast.canary: "1"`, 256))
	s.change(0, "stack deploy -c $DIR/v3.yml shop", "stack promote shop", "stack rollback shop")

	s.change(0, "service update --image web:2 blog")
	interrupt := s.meanwhile("watch")
	s.change(0, "service promote blog", "service scale blog=4", "service rollback --to v1 blog")
	interrupt()

	s.change(0,
		"service update --detach --update-delay 1m --limit-memory 128M --env-add LOG=debug api",
		"service pause api", "service resume --detach api", "service wait api",
		"service update --update-delay 0s api", "service update --update-delay 0s api", "service restart api",
	)

	s.write("site.conf", "listen 80;\nworkers 8;\n")
	s.write("other", "not shown either\n")
	s.change(0, "config rotate api.conf $DIR/site.conf", "secret rotate api-key $DIR/other", "secret rotate api-key $DIR/other")

	s.change(0, "stack stop shop", "service stop api")
	s.read(0, "service ls", "stack ls", "service why api")
	s.change(0, "service update --label-add tier=back api", "service start api", "stack start shop")
}

func (s site) fail() {
	s.begin("03-failures")
	s.change(1, "service update --image api:broken api", "service wait api")

	s.change(0, "service create --name mail --update-failure-action rollback mail:1", "service update --detach --image mail:typo mail")
	time.Sleep(time.Minute)
	s.change(1, "service wait mail")

	s.change(1,
		"service create --name search --health-cmd 'curl localhost' search:unhealthy",
		"service create --name report --mode replicated-job --restart-max-attempts 1 report:1",
	)
	s.change(0,
		"service create --detach --name worker worker:broken",
		"service create --detach --name nowhere --replicas 2 --constraint node.labels.disk==ssd cache:1",
		"service update --image web:2 blog",
	)

	s.write("v4.yml", fmt.Sprintf(compose, "typo", 8, "", 256))
	s.change(1, "stack deploy --atomic -c $DIR/v4.yml shop", "stack wait shop")
	s.change(0, "service update --env-add DEBUG=1 shop_db")

	s.say("The manager on host3 is lost, and four minutes pass.")
	s.cluster.Manager.LoseManager("host3")
	time.Sleep(4 * time.Minute)
}

func (s site) look() {
	s.begin("04-status")
	s.read(0,
		"cluster status", "cluster status -o wide", "member ls", "node ls", "node describe host1 host3", "node ps host2",
		"service ls", "service ls -o wide", "stack ls", "stack services shop", "stack describe shop", "stack why shop", "stack ps shop",
	)

	s.begin("05-services")
	s.read(0,
		"service describe shop_web", "service describe api backup",
		"service why api", "service why search", "service why worker", "service why nowhere", "service why blog", "service why report",
		"service why backup", "service why --ask-engine search", "service why -o json api",
		"service ps api", "service ps monitoring_node-exporter", "task ls --service shop_web -f desired-state=running",
		"service runs report", "service home shop_db", "local-volume ls", "service rebalance --dry-run shop_web",
		"service logs blog.1", "stack logs shop", "service top blog", "task top blog.1", "service stats blog", "task stats blog.1",
		"service exec blog hostname", "task exec blog.1 hostname",
	)
	s.change(0,
		"service cp blog:/etc/hostname $DIR/hostname", "task cp monitoring_node-exporter.host2:/etc/hostname $DIR/hostname",
		"service run migrate -- hostname",
	)
	s.checkPrintedNames()

	s.begin("06-history")
	s.read(0,
		"service history api", "stack history shop", "stack get shop 1", "task history blog.1", "node history host1", "cluster history",
		"network history backend", "secret history api-key", "config history api.conf", "volume history archive", "release history shop.1",
	)
	s.read(1,
		"service diff --from v1 --to v2 shop_web", "service diff --from v1 api", "stack diff shop", "stack diff --from 1 --to 2 shop",
		"network diff backend", "secret diff api-key", "config diff api.conf", "volume diff archive", "task diff blog.1",
		"release diff shop.1",
	)

	s.begin("07-objects")
	s.read(0,
		"network ls", "secret ls", "config ls", "volume ls", "volume ls --local --size", "release ls", "swarm ls", "task ls --service backup",
		"service inspect --revision v1 backup", "service inspect --pretty mail", "node inspect host4", "task inspect mail.1",
		"network inspect backend", "secret inspect api-key", "config inspect api.conf", "volume inspect archive", "release inspect shop.1",
		"cluster inspect",
	)
	s.read(7, "swarm inspect docker", "swarm history")
	s.read(8, "swarm diff")
}

func (s site) maintain() {
	s.begin("08-maintenance")
	s.change(0, "service rollback api", "service rm worker search")

	interrupt := s.meanwhile("service ls --watch -f name=api -f name=nowhere")
	s.change(0, "node update --label-add disk=ssd host10", "service wait nowhere")
	time.Sleep(2 * time.Second)
	interrupt()
	// Only the tasks have changed, and not the service.
	if rows := s.results[len(s.results)-1].stdout; s.form == inPipe && !regexp.MustCompile(`updated .* nowhere .* 2/2`).MatchString(rows) {
		s.t.Errorf("the watch has not shown the running tasks:\n%s", rows)
	}
	s.read(1, "node diff host10", "diff --from 1m")

	s.change(0, "node drain --yes host4", "node activate host4", "service rebalance shop_web", "service home --accept shop_db")
	s.change(0, "service move --dry-run shop_db --to host2", "service move shop_db --to host2")
	s.change(0, "volume load --node host1 shop_data", "volume rm --yes --node host1 shop_data")
	s.change(0, "volume save --stop shop_data >$DIR/shop_data.tar")
	s.read(5, "node df")
	s.read(0, "node prune --dry-run host10")
	s.change(0, "node prune --yes host10")
	s.change(0, "cluster update --history-age 30d --task-history-limit 3", "volume update --availability drain archive")
	s.read(1, "cluster diff")
	s.change(0, "node promote host10", "node demote --yes host10")

	s.say("The engine on host4 is cut off.")
	interrupt = s.meanwhile("watch nodes tasks")
	s.cluster.Locked(func() { s.cluster.Engine("host4").CutOff = true })
	time.Sleep(3 * time.Minute)
	interrupt()
	s.read(0, "cluster status", "node describe host4")
	s.change(0, "node replace host4 host2")

	s.change(0, "service create --name queue --constraint node.hostname==host1 --health-cmd check --restart-condition on-failure queue:late")
	s.say("The engine on host2 is cut off for ten minutes, and then the drained one on host10.")
	s.cluster.Locked(func() { s.cluster.Engine("host2").CutOff = true })
	time.Sleep(10 * time.Minute)
	s.read(0, "node history host2")
	s.cluster.Locked(func() { s.cluster.Engine("host2").CutOff = false })
	time.Sleep(time.Minute)
	s.change(0, "node update --availability drain host10")
	s.cluster.Locked(func() { s.cluster.Engine("host10").CutOff = true })
	time.Sleep(time.Minute)
	s.read(0, "node history host2", "cluster status", "stack ls", "service ps queue", "service why queue")
	s.change(0, "service rm queue")
}

func (s site) store() {
	s.begin("09-store")
	const widgets = "kind: widget\nname: a\nvalue: {color: %s, size: 3, zip: \"007\"}\n---\n" +
		"kind: widget\nname: b\nttl: 2h\nvalue: {color: blue}\n"
	s.write("widgets.yml", fmt.Sprintf(widgets, "red"))
	s.write("schema1.json", `{"required": ["color"]}`)
	s.write("schema2.json", `{"required": ["color"], "properties": {"size": {"type": "integer"}}}`)
	s.change(0,
		"resource apply -f $DIR/widgets.yml", "resource max-versions widget 10",
		"resource index add --unique widget serial", "resource index add widget tier", "resource index rm widget tier",
		"resource schema set widget $DIR/schema1.json", "resource schema set widget $DIR/schema2.json",
	)
	s.read(0, "resource index ls widget")

	interrupt := s.meanwhile("watch widget")
	s.write("widgets.yml", fmt.Sprintf(widgets, "green"))
	s.change(0, "resource apply -m 'paint it' -f $DIR/widgets.yml")
	time.Sleep(time.Second)
	interrupt()

	s.read(0,
		"resource ls", "resource ls widget/a", "resource kinds", "resource get widget/a",
		"resource inspect widget/a", "resource history widget/a", "resource schema show widget",
		"extension ls", "extension inspect widget", "extension history widget",
	)
	s.read(1, "resource diff widget/a", "extension diff widget")
	s.change(0,
		"resource restore --version v1 widget/a", "resource patch widget/a -p 'status: {phase: Ready}'",
		"resource wait --for status.phase=Ready widget/a",
	)
	s.change(5, "resource wait --for value.size=4 --timeout 10s widget/a")
	s.change(1, "resource patch widget/a -p 'color: blue'", "resource patch widget/a -p 'value: {size: big}'")
	s.read(7, "resource ls widgets")
	s.change(0,
		"resource schema rm widget", "resource rm widget/a", "resource rm -l .kind=widget", "extension rm widget", "extension restore widget",
	)
}

func (s site) owners() {
	s.begin("09-store-owners")
	s.write("tenant.yml", `
- {kind: backup, name: shop-1, owner: database/shop, value: {}}
- {kind: database, name: shop, owner: tenant/acme, finalizers: [cloud], value: {engine: postgres}, status: {phase: Ready}}
- {kind: database, name: wiki, owner: tenant/acme, finalizers: [cloud, dns], value: {engine: mysql}}
- {kind: tenant, name: acme, finalizers: [billing], value: {contact: it@example.com, plan: gold, regions: [eu], seats: 40}}
`)
	s.change(0, "resource apply -f $DIR/tenant.yml")
	s.read(0, "resource ls --tree", "resource ls database")

	interrupt := s.meanwhile("watch tenant")
	s.change(0, "resource rm -m 'contract ended' tenant/acme")
	time.Sleep(time.Minute)
	s.say("No controller runs, so nobody releases the finalizers.")
	s.read(0, "resource ls --tree tenant/acme", "resource ls -l .deleting=true")
	s.change(5, "resource wait --for delete --timeout 10s tenant/acme")
	s.change(6, "resource apply -f $DIR/tenant.yml", "resource release tenant/acme children")
	s.change(7, "resource release database/shop clod")

	for _, line := range []string{"database/wiki dns", "database/wiki cloud", "-l .deleting=true cloud", "tenant/acme billing"} {
		s.change(0, "resource release "+line)
		time.Sleep(time.Second)
	}
	s.change(0, "resource wait --for delete tenant/acme")
	interrupt()
}

func (s site) mistakes() {
	s.begin("10-mistakes")
	s.read(7, "service inspect apj", "service describe apj", "stack why shops", "task history api.9", "stack wait shop 99")
	s.read(2, "service craete", "status", "service status api", "stack deploy", "service ls --sort age", "service scale api")
	s.change(6, "secret rm api-key", "network rm backend", "service promote api", "service create --name api api:1", "node rm host1")
	s.change(1, "service scale monitoring_node-exporter=2", "node join-engine", "node leave-engine --yes")
}

func (s site) remove() {
	s.begin("11-removal")
	s.change(0,
		"task rm mail.1", "stack rm --yes shop", "service rm api", "secret rm api-key", "config rm api.conf", "network rm backend",
		"volume rm --force archive", "node rm --force host10",
		"network restore backend", "secret restore api-key", "config restore api.conf", "volume restore archive", "service restore mail",
	)
	s.read(0, "local-volume inspect shop_data", "local-volume history shop_data")
	s.read(1, "local-volume diff shop_data --from 1h")
	s.change(0, "local-volume rm shop_data")

	s.say("The manager on host2 is lost too.")
	s.cluster.Manager.LoseManager("host2")
	s.change(5, "cluster status")
}

func (s site) help() {
	s.begin("12-help")
	s.read(2, "", "service")
	s.read(0, "--help", "service wait --help", "resource --help")

	script := s.run("completion bash", form{output: s.form.output}) // nobody reads it
	checkLaws(s.t, script)
	s.results = append(s.results, script)
}
