package engines

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"holdfast/internal/testsupport/figures"
	"holdfast/internal/testsupport/prereq"
	"holdfast/test/testcluster"
)

// TestExec uses exec, cp, top and stats on the newest and the oldest engine, with ctl and with docker.
func TestExec(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	second := oldestEngine
	if os.Getenv(engineDir) != "" { // Engine 29 has containerd's store, in which the same image has another ID
		second = defaultEngine()
	}
	s := newExecSite(t, 3, defaultEngine(), second)
	s.expect("head -c 3000000 /dev/urandom >data; mkdir -p tree/sub; echo leaf >tree/sub/leaf; ln -s sub/leaf tree/link", 0, "")
	for i := range s.engines {
		s.checkCommands(i)
		s.checkTerminal(i)
		s.checkDetach(i)
		s.checkCopies(i)
		s.checkDocker(i)
		s.checkRelay(i)
	}
	first, second := s.task(0), s.task(1)
	s.expect("ctl service exec web /app true", 0, "using task "+first+" on node "+s.hosts[0])
	s.expect("ctl service exec --all web -- /app describe 2>&1 | LC_ALL=C sort", 7,
		"(?s)"+first+` \| 1000 / .*`+first+` \| on stderr\n.*`+second+` \| 1000 / .*`+second+": the command exited with code 7")
	s.expect("ctl service top web", 0, `(?s)^TASK +NODE +UID +PID.*`+first+`.*/app idle.*`+second+`.*/app idle`)
	s.expect("ctl service stats web", 0, `(?s)^TASK +NODE +CPU %.*`+first+`.*% .*`+second)
	s.expect("ctl task ls | grep -c .; docker service ps -q web | wc -l", 0, "^3\n2\n$") // no relay is listed
	s.expect("cat audit?", 0, `"who":"root".*"container":\{"phase":"end","task":"web\.[^"]+","node":"`+s.hosts[0]+
		`","operation":"exec","command":\["/app","describe"\],"user":"12","seconds":[0-9.]+,"exit_code":7\}`)
	s.expect("grep -c hello audit? | cut -d: -f2 | sort -u", 1, "^0\n$") // neither variables nor output
	s.awaitGone(0, s.relays(0))
	s.eventually("for e in "+s.engines[0].dir+" "+s.engines[1].dir+"; do docker -H unix://$e/docker.sock ps -aq; done | wc -l", 0, "^2\n$")
}

func (s *execSite) checkCommands(i int) {
	exec := "ctl service exec "
	for _, socket := range s.sockets { // two of the managers must forward the call
		s.expect(exec+"--socket "+socket+" -u 12 -w /dev -e GREETING=hello "+s.task(i)+" -- /app describe 2>err; echo $?; cat err", 0,
			"^12 /dev hello <nil>\n7\non stderr$")
		s.expect(exec+"--socket "+socket+" -i "+s.task(i)+" /app cat <data | cmp - data", 0, "^$")
	}
	s.expect(exec+s.task(i)+" /app cat <data | wc -c", 0, "^0\n$") // without -i
	s.expect(exec+s.task(i)+" sh; echo $?", 0, "(?s)not found.*If the image has no shell.*\n12[67]\n$")
	task := s.engines[i].must("ps", "--filter", "name=^web", "--format", `{{.Label "com.docker.swarm.task.id"}}`)
	s.expect("ctl task exec "+task+" /app false", 1, "^false ")
}

func (s *execSite) checkTerminal(i int) {
	v := s.converse(i, "--socket", s.sockets[2])
	v.resize(40, 120)
	v.shows("size 40x120")
	v.types("\x03", "got Ctrl-C")
	v.types("exit\r", "")
	v.ends("", 9)

	v = s.converse(i, "--socket", s.sockets[2])
	if err := v.cmd.Process.Signal([]os.Signal{syscall.SIGTERM, syscall.SIGHUP}[i]); err != nil {
		s.t.Fatal(err)
	}
	v.ends("", 130, 128+int(syscall.SIGTERM)) // the second one if ctl needs more than a second
}

// checkDetach types the detach keys in docker exec at the engine's own socket, and in ctl. Both must print one line of their own, exit
// with the same code, and leave the command running. The commands run as different users, so docker top can show both.
func (s *execSite) checkDetach(i int) {
	e := s.engines[i]
	id := e.must("ps", "--quiet", "--filter", "name=^web")
	docker := s.inTerminal("docker", "--host", "unix://"+e.dir+"/docker.sock", "exec", "-it", "-u", "54321", id, "/app", "converse")
	docker.types("\x10\x11", "")
	docker.ends(`heard ready\s+(read escape sequence\s+)?$`, 1) // the CLI of 20.10 prints nothing

	ctl := s.inTerminal(filepath.Join(testcluster.Binaries(s.t), "ctl"), "--socket", s.sockets[2], "service", "exec", "-it", "-u", "54322",
		s.task(i), "/app", "converse")
	ctl.types("\x10\x11", "")
	ctl.ends(`heard ready\s+detached; the command is still running\s+$`, docker.cmd.ProcessState.ExitCode())
	s.expect("docker -H unix://"+e.dir+"/docker.sock top "+id+" | awk '/^5432.*converse/ { print $1 }' | sort", 0, "^54321\n54322\n$")
}

func (s *execSite) checkCopies(i int) {
	cp := strings.NewReplacer("CP", "ctl service cp", "WEB", s.task(i), "OUT", fmt.Sprint("out", i)).Replace
	s.expect(cp("mkdir OUT; CP WEB:/app OUT && cmp OUT/app "+testcluster.Binaries(s.t)+"/app && test -x OUT/app"), 0, "^$")
	s.expect(cp("CP data WEB:/renamed && CP WEB:/renamed OUT/data && cmp data OUT/data"), 0, "^$")
	s.expect(cp("CP tree WEB:/ && CP WEB:/tree OUT && diff -r --no-dereference tree OUT/tree"), 0, "^$")
	s.expect(cp("CP tree WEB:/new && CP tree/sub/. WEB:/new && CP WEB:/new/. OUT && cat OUT/leaf OUT/sub/leaf"), 0, "^leaf\nleaf\n$")
	s.expect(cp("CP -L WEB:/tree/link OUT/followed && test ! -L OUT/followed && cat OUT/followed"), 0, "^leaf\n$")
	s.expect(cp("tar -c tree | CP - WEB:/new && CP WEB:/new/tree - | tar -t | sort"), 0, "^tree/\ntree/link\ntree/sub/\ntree/sub/leaf\n$")
	s.expect(cp("CP WEB:/ OUT/all && cat OUT/all/tree/sub/leaf"), 0, "leaf\n$")
	s.expect(cp("mkdir OUT/real && ln -s real OUT/own && CP WEB:/renamed OUT/own && cmp data OUT/real/renamed"), 0, "^$")
	s.expect(cp("ln -s real OUT-link && CP OUT-link WEB:/to-real && CP WEB:/to-real OUT/copied && CP WEB:/app OUT/copied"), 6,
		"copied is a symbolic link that an earlier copy has created")
	s.expect(cp("CP WEB:/dev/shm OUT"), 6, "/dev/shm is in the tmpfs mount /dev")
	const hidden = "/dev/data is in the tmpfs mount /dev"
	s.expect(cp("mkdir -p OUT/top/dev && cp data OUT/top/dev && cp data OUT/top/beside && CP OUT/top/. WEB:/"), 6, hidden)
	s.expect(cp("tar -czC OUT/top beside dev | CP - WEB:/"), 6, hidden)
	s.expect(cp("CP WEB:/beside OUT"), 7, "/beside")
	s.expect(cp("tar -czC OUT/top beside | CP - WEB:/ && CP WEB:/beside OUT && cmp data OUT/beside"), 0, "^$")
	s.expect(cp("CP WEB:/missing OUT"), 7, "/missing")
	s.expect(cp("CP data WEB:/missing/file"), 7, "/missing")
	s.expect(cp("CP tree WEB:/app"), 1, "a directory cannot be copied onto the file /app")
	s.expect(cp("CP - WEB:/ <data; echo $?"), 0, "(?s)^error: .*\n[16]\n$")
}

// checkDocker uses the docker CLI at a manager's socket.
func (s *execSite) checkDocker(i int) {
	id := s.engines[i].must("ps", "--quiet", "--filter", "name=^web")
	name := s.engines[i].must("ps", "--filter", "name=^web", "--format", "{{.Names}}")
	s.expect("docker exec -u 12 -e GREETING=hello "+name+" /app describe 2>err; echo $?; cat err", 0, "^12 / hello <nil>\n7\non stderr$")
	s.expect("docker exec -i "+id+" /app cat <data | cmp - data", 0, "^$")
	s.expect("docker exec -d "+id+" /app after 1h", 0, "^$")
	s.eventually("docker top "+id, 0, "/app after 1h")
	s.expect("docker stats --no-stream --format '{{.Name}}' "+id, 0, "^"+name+"\n$")
	s.expect("docker cp -q data "+id+":/by-docker && docker cp -q "+id+":/by-docker back && cmp data back", 0, "^$")
	s.expect("timeout -s KILL 2 docker exec "+id+" /app after 1h; true", 0, "") // this must not keep the relay
	s.expect("docker exec --privileged "+id+" /app true", 1, "privileged")
	s.expect("docker exec 0123456789abcdef /app true", 1, "page not found")
	v := s.inTerminal("docker", "--host", "unix://"+s.dir+"/docker1.sock", "exec", "-it", id, "/app", "converse")
	v.resize(40, 120)
	v.shows("size 40x120")
	v.types("exit\r", "")
	v.ends("", 9)
}

// checkRelay checks that nothing of the borrowed image runs beside the engine's socket.
func (s *execSite) checkRelay(i int) {
	relays := s.relays(i)
	if len(relays) == 0 {
		s.t.Fatal("there is no relay")
	}
	direct := "docker -H unix://" + s.engines[i].dir + "/docker.sock "
	s.expect(direct+"inspect -f '{{.Config.Healthcheck.Test}} {{.HostConfig.Init}} {{.HostConfig.ReadonlyRootfs}} {{.HostConfig.CapDrop}} "+
		"{{.Config.User}} {{.Path}}' "+relays[0], 0, `^\[NONE\] false true \[ALL\] 0:0 /dev/relay-\w+/relay\n$`)
	// The task's health check runs every second, which shows that the events would reveal one in the relay.
	events := fmt.Sprintf("%sevents --since 1m --until 0s --filter event=exec_create --format '{{.Actor.Attributes.name}}'", direct)
	s.eventually(events+" | cut -d. -f1 | sort -u", 0, "^web\n$")
}

// TestCopyFromEndedTask copies from the only task of a node after it has failed. The task has a config, a secret and a tmpfs.
func TestCopyFromEndedTask(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newExecSite(t, 1, defaultEngine())
	image := s.engines[0].must("images", "--quiet", "--no-trunc")
	s.expect("ctl service rm web && echo site | ctl config create site - && echo key | ctl secret create key -", 0, "")
	s.expect("ctl service create -d --name once --restart-condition none --config source=site,target=/conf/site --secret key "+
		"--mount type=tmpfs,target=/srv/reports "+image+" exit", 0, "")
	s.eventually("ctl service cp once.1:/app copy && cmp copy "+testcluster.Binaries(t)+"/app", 0, "which has ended")
	s.expect("ctl task cp $(docker service ps -q once):/app by-id && cmp copy by-id", 0, "^$")
	s.expect("ctl service cp copy once.1:/", 7, "no running task")
	s.expect("ctl service cp once.1:/run/secrets/key key", 6, "is the secret key")
	s.expect("ctl service cp once.1:/conf . && find conf", 0, "skipped site, which is the config site.*\nconf\n$")
	s.expect("ctl service cp once.1:/conf - 2>/dev/null | tar -t", 0, "^conf/\n$")
	s.expect("ctl service cp once.1:/srv/reports .", 6, "is in the tmpfs mount /srv/reports")
	s.expect("ctl service cp once.1:/srv . && find srv", 0, "skipped the files in the tmpfs mount /srv/reports.*\nsrv\n")
}

// TestExecEnds covers the refusals, and each way in which a stream ends before its command.
func TestExecEnds(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newExecSite(t, 3, defaultEngine())
	e, exec := s.engines[0], " service exec "+s.task(0)+" /app true"
	s.eventually("ctl node update --label-add holdfast.engine-socket="+s.dir+"/none "+e.node()+" && ctl"+exec, 6,
		"the engine's socket is not at .*/none\nhint: .*holdfast.engine-socket=PATH")
	s.expect("ctl node update --label-add holdfast.engine-socket="+e.dir+"/docker.sock "+e.node(), 0, "")
	s.expect("ctl service exec web.9 /app true", 7, "no running task in slot")
	s.expect("ctl cluster client-cert --read-only viewer && ctl cluster client-cert jane", 0, "")
	remote := func(manager int, who string) []string {
		return []string{"--addr", s.machines[manager].IP + ":2377", "--cert", filepath.Join(s.dir, who+".pem")}
	}
	s.expect("unset CTL_SOCKET; ctl "+strings.Join(remote(1, "viewer"), " ")+exec, 4, "viewer may not run commands in containers")

	other := (s.carrier(0) + 1) % 3
	v := s.converse(0, remote(other, "jane")...)
	for range 2 {
		s.eventually("ctl member move-leader", 0, "")
	}
	v.types("after the elections\r", "heard after the elections")
	s.eventually("ctl cluster client-cert revoke jane", 0, "")
	v.ends("error: .*revoked", 4)

	v = s.converse(0, "--socket", s.sockets[other])
	s.expect("ctl cluster update --exec=false", 0, "")
	v.ends("error: .*turned off", 4)
	s.expect("ctl"+exec, 4, "turned off")
	s.expect("docker swarm update --task-history-limit 4 && ctl"+exec, 4, "turned off")
	s.expect("ctl cluster update --exec", 0, "")

	carrier := s.carrier(0)
	v, direct := s.converse(0, "--socket", s.sockets[(carrier+1)%3]), s.converse(0, "--socket", s.sockets[carrier])
	relays := s.relays(0)
	if err := s.processes[carrier].Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	v.ends(fmt.Sprintf("error: the connection to manager m%d, to which the node is connected, was lost", carrier), 5)
	direct.ends("error: the connection to the manager was lost", 5)
	s.awaitGone(0, relays)

	v = s.converse(0, "--socket", s.sockets[s.carrier(0)])
	relays = s.relays(0)
	e.stop(syscall.SIGKILL)
	v.ends("error: .*(disconnected from its manager|was lost)", 5)
	s.eventually("ctl node ls", 0, s.hosts[0]+" +[Dd]own")
	s.expect("ctl"+exec, 6, "node "+s.hosts[0]+": is down\nhint: ")
	e.start()
	s.awaitGone(0, relays)
}

// TestExecAfterTakeover reaches a manager engine and a worker, and checks that a hand-back removes their relays.
func TestExecAfterTakeover(t *testing.T) {
	testcluster.OnlyIfWide(t)
	t.Parallel()
	m := newMigration(t, defaultEngine())
	m.managerd("managerd take-over")
	m.says(leads)
	for _, e := range m.engines {
		m.run([]step{{soon, `ctl node update --label-add holdfast.engine-socket=` + e.dir + `/docker.sock ` + e.node(), ``}})
	}
	const relays = `for n in 1 2; do on worker$n docker ps -aq --filter name=holdfast-relay; done | wc -l`
	m.run([]step{{soon, `ctl service exec --all web /app true | cut -d' ' -f1 | sort`, `^web.worker1\nweb.worker2$`}, {soon, relays, `^2$`}})
	m.handBack()
	m.run([]step{{soon, relays, `^0$`}})
	m.unchanged()
}

// wrappedEngine returns a script that runs some commands in the engine's namespaces, and then the engine with more flags.
func wrappedEngine(t testing.TB, commands, flags string) string {
	t.Helper()
	script := filepath.Join(t.TempDir(), "dockerd")
	text := fmt.Sprintf("#!/bin/sh -e\n%s\nexec %s %s \"$@\"\n", commands, prereq.Program(t, defaultEngine(), engineRemedy), flags)
	if err := os.WriteFile(script, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
	return script
}

// TestExecWithUsernsRemap checks the refusal on an engine whose containers cannot use its socket.
func TestExecWithUsernsRemap(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newExecSite(t, 1, wrappedEngine(t, `echo root:100000:65536 >"$0.ids"
		mount --bind "$0.ids" /etc/subuid
		mount --bind "$0.ids" /etc/subgid
		chmod 711 "$(dirname "$4")"`, "--userns-remap root"))
	s.expect("ctl service exec web /app true", 6, "userns-remap.*\nhint: .*ssh NODE docker exec")

	// A manager needs no relay for the containers of its own engine.
	s.flags[0] = append(s.flags[0], "--docker-engine", "unix://"+s.engines[0].dir+"/docker.sock")
	s.killLeader()
	s.eventually("echo hello | ctl service exec -i "+s.task(0)+" /app cat", 0, "hello\n$")
}

// TestExecWithSilentRegistry uses a node whose only task has an image with a tag, which the engine tries to pull for the relay.
func TestExecWithSilentRegistry(t *testing.T) {
	prereq.Long(t)
	t.Parallel()
	s := newExecSite(t, 1, wrappedEngine(t, "unset DOCKER_SERVICE_PREFER_OFFLINE_IMAGE", ""))
	e, registry := s.engines[0], s.machines[0].IP+":8080"
	e.must("tag", e.must("images", "--quiet"), registry+"/app:1")
	s.expect("ctl --timeout 2m service update --image "+registry+"/app:1 web", 0, "") // the connection is refused at once
	// The kernel accepts connections for a process that is stopped, but nothing answers them.
	silent := testcluster.StartProgram(t, "ip", "registry", "netns", "exec", s.machines[0].Namespace(),
		filepath.Join(testcluster.Binaries(t), "app"), "idle")
	s.eventually(filepath.Join(testcluster.Binaries(t), "app")+" get http://"+registry, 0, "idle")
	if err := silent.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	s.expect("ctl service exec web /app true", 0, "waiting for the registry.*\ntrue ")
}

// BenchmarkExec compares ctl with docker at the engine's own socket.
func BenchmarkExec(b *testing.B) {
	s := newExecSite(b, 3, defaultEngine())
	id := s.engines[0].must("ps", "--quiet")
	docker := "docker -H unix://" + s.engines[0].dir + "/docker.sock "
	took := func(command string) float64 {
		start := time.Now()
		s.expect(command, 0, "")
		return time.Since(start).Seconds()
	}
	median := func(command string) float64 {
		times := []float64{took(command), took(command), took(command), took(command), took(command)}
		slices.Sort(times)
		return times[2]
	}
	local := median(docker + "exec " + id + " /app true")
	table := figures.Table{{"measurement", "result"}}
	compare := func(name string, ratio float64) { table.Add(name, fmt.Sprintf("%.2f times Docker's", ratio)) }
	compare("time of the first command on a node, which starts the relay", took("ctl service exec web /app true")/local)
	carrier := s.carrier(0)
	direct, forwarded := "ctl --socket "+s.sockets[carrier]+" service ", "ctl --socket "+s.sockets[(carrier+1)%3]+" service "
	compare("time of a later command, through another manager", median(forwarded+"exec web /app true")/local)
	s.expect("head -c 100000000 /dev/urandom >big", 0, "")
	resident := func() (sum float64) {
		for _, p := range s.processes {
			sum += p.ResidentMiB()
		}
		return sum
	}
	before := resident()
	upload, download := median(docker+"cp -q big "+id+":/big"), median(docker+"cp -q "+id+":/big copy")
	compare("rate of copying 100 MB into the container", upload/median(direct+"cp big web:/big"))
	compare("rate of copying 100 MB into the container, through another manager", upload/median(forwarded+"cp big web:/big"))
	compare("rate of copying 100 MB out of the container", download/median(direct+"cp web:/big copy"))
	compare("rate of copying 100 MB out of the container, through another manager", download/median(forwarded+"cp web:/big copy"))
	table.Add("growth of the three managers' memory during these 20 copies", fmt.Sprintf("%d MiB", int(resident()-before)))
	figures.Report(b, "exec", table)
	b.ReportMetric(0, "ns/op")
}
