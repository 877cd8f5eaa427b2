package stacks_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"holdfast/test/testcluster"
)

// TestRules checks the rules between stacks, and what a deployment must refuse. Each part removes everything
// that it creates.
func TestRules(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	for _, part := range []struct {
		name string
		test func(*session)
	}{
		{"two stacks in one network", testTwoStacks},
		{"own network used by others", testOwnNetworkInUse},
		{"own config used by others", testOwnConfigInUse},
		{"all or nothing", testAllOrNothing},
		{"immutable fields", testUnchangeable},
		{"names that are taken", testTakenNames},
		{"through each manager", testEachManager},
		{"invalid Compose files", testBadFiles},
		{"ignored keys", testDroppedKeys},
		{"ports that move to another service", testPortsChangeHands},
		{"changes by hand", testChangedByHand},
		{"concurrent deployments", testConcurrentDeploys},
	} {
		t.Run(part.name, func(t *testing.T) {
			s := newSession(t, c)
			part.test(s)
			s.nothingLeft()
		})
	}
}

// deploy deploys a Compose file with the given content and checks ctl's exit code.
func (s *session) deploy(code int, stack, content string) testcluster.Result {
	s.t.Helper()
	return s.run(code, "stack", "deploy", "-c", s.write(stack+".yml", content), stack)
}

// refused checks that a deployment fails with an exit code and an error that contains all parts, and that it
// changes nothing.
func (s *session) refused(code int, stack, content string, parts ...string) {
	s.t.Helper()
	s.unchanged("a deployment that is refused", func() {
		s.t.Helper()
		s.says(s.deploy(code, stack, content).Err, append(parts, "error: ")...)
	})
}

func testTwoStacks(s *session) {
	const file = `
services:
  web: {image: 'web:1', networks: [front, own]}
networks:
  front: {external: true, name: shared}
  own:
`
	s.run(0, "network", "create", "--driver", "overlay", "shared")
	shared := s.objects()
	s.deploy(0, "blue", file)
	blue := inStack("blue", s.objects())
	s.deploy(0, "green", file)
	all := s.objects()
	s.wantSame("deploying another stack", blue, inStack("blue", all))
	s.wantSame("deploying the stacks", shared, inStack("", all))
	if n := len(inStack("green", all)); n != 2 || n != len(blue) {
		s.t.Errorf("the stacks have %d and %d objects, want 2", len(blue), n)
	}
	for _, name := range []string{"blue", "green"} {
		if ls := s.run(0, "stack", "ls").Out; !regexp.MustCompile(`(?m)^` + name + ` .* 1 +1 +0 +0`).MatchString(ls) {
			s.t.Errorf("%s is not listed: %s", name, ls)
		}
	}

	s.unchanged("the removal of a network in use", func() {
		s.says(s.run(6, "network", "rm", "shared").Err, "network shared", "in use", "blue_web", "green_web")
	})
	s.run(0, "stack", "rm", "blue")
	s.wantSame("removing the other stack", inStack("green", all), inStack("green", s.objects()))
	s.wantSame("removing the other stack", shared, inStack("", s.objects()))
	r := s.run(6, "network", "rm", "shared")
	s.says(r.Err, "green_web")
	if strings.Contains(r.Err, "blue_web") {
		s.t.Errorf("a removed service is listed as a user of the network: %s", r.Err)
	}
	s.run(0, "stack", "rm", "green")
	s.run(0, "network", "rm", "shared")
}

func testOwnNetworkInUse(s *session) {
	s.deploy(0, "app", "services: {web: {image: 'web:1', networks: [own]}}\nnetworks: {own: {}}")
	s.run(0, "service", "create", "--name", "guest", "--network", "app_own", "guest:1")
	s.unchanged("the removal of a stack in use", func() {
		s.says(s.run(6, "stack", "rm", "app").Err, "network app_own", "in use", "guest")
	})
	s.refused(6, "app", "services: {web: {image: 'web:2', networks: [other]}}\nnetworks: {other: {}}",
		"network app_own", "in use", "guest")
	s.run(0, "service", "rm", "guest")

	s.deploy(0, "other", "services: {web: {image: 'web:1', networks: [n]}}\nnetworks: {n: {external: true, name: app_own}}")
	s.says(s.run(6, "stack", "rm", "app").Err, "network app_own", "in use", "other_web")
	s.run(0, "stack", "rm", "other", "app") // other must be removed first
}

// testOwnConfigInUse changes a config that another stack uses as an external one.
func testOwnConfigInUse(s *session) {
	const shop = "services: {web: {image: 'web:1', configs: [c]}}\nconfigs: {c: {content: '%s'}}"
	const other = "services: {web: {image: 'web:1', configs: [mine]}}\nconfigs: {mine: {external: true, name: shop_c}}"
	want := func(inShop, inOther string) {
		s.t.Helper()
		for service, want := range map[string]string{"shop_web": inShop, "other_web": inOther} {
			r := s.container(service).Configs[0]
			if got := string(s.data(r)); got != want || r.ConfigName != "shop_c" {
				s.t.Errorf("%s has the config %s with %q, want shop_c with %q", service, r.ConfigName, got, want)
			}
		}
	}
	s.deploy(0, "shop", fmt.Sprintf(shop, "old"))
	s.deploy(0, "other", other)
	s.deploy(0, "shop", fmt.Sprintf(shop, "new"))
	want("new", "old")
	s.run(0, "service", "update", "--env-add", "A=b", "other_web") // the old reference is still valid
	want("new", "old")
	s.says(s.run(6, "stack", "rm", "shop").Err, "config shop_c-", "in use", "other_web")
	s.deploy(0, "other", other)
	want("new", "new")
	s.run(0, "service", "update", "--rollback", "other_web")
	want("new", "old")
	s.deploy(0, "other", other)
	s.run(0, "stack", "rollback", "shop")
	want("old", "new")
	s.run(0, "stack", "rm", "other", "shop")
}

func testAllOrNothing(s *session) {
	const file = `
services:
  a: {image: 'a:%[1]d', networks: [one], configs: [conf%[1]d], secrets: [key%[1]d]}
  b: {image: 'b:%[1]d', networks: [two%[1]d], deploy: {replicas: %[1]d}}
  z: {image: 'z:%[1]d', networks: [one]%[2]s}
networks: {one: {}, two%[1]d: {}}
configs: {conf%[1]d: {content: 'version %[1]d'}}
secrets: {key%[1]d: {file: key}}
`
	const (
		takenPort = `, ports: ['8080:80']`
		tooLittle = `, deploy: {resources: {limits: {memory: 1m}}}`
	)
	s.write("key", "a key")
	s.run(0, "service", "create", "--name", "outside", "--publish", "8080:80", "outside:1")
	s.refused(6, "app", fmt.Sprintf(file, 1, takenPort), "service app_z", "8080", "outside")
	s.refused(1, "app", fmt.Sprintf(file, 1, tooLittle), "service app_z", "memory")
	if n := len(s.objects()); n != 1 {
		s.t.Fatalf("there are %d objects, want only the service outside the stack", n)
	}
	s.deploy(0, "app", fmt.Sprintf(file, 1, ""))
	s.refused(6, "app", fmt.Sprintf(file, 2, takenPort), "service app_z", "8080", "outside")
	s.refused(1, "app", fmt.Sprintf(file, 2, tooLittle), "service app_z", "memory")

	before := s.objects()
	s.deploy(0, "app", fmt.Sprintf(file, 2, ""))
	after := s.objects()
	for _, name := range []string{"a", "b", "z"} {
		s.wantUpdated(before, after, "service app_"+name)
	}
	for _, name := range []string{"network app_two", "config app_conf", "secret app_key"} {
		// The first release refers to its secrets and configs. Its network is kept for a rollback: no engine finishes the update.
		if after[name+"1"].ID != before[name+"1"].ID || after[name+"2"].ID == "" {
			s.t.Errorf("want %s1 as it was, and %[1]s2: %v", name, after)
		}
	}
	s.wantSame("the next version", ofKind("network app_one", before), ofKind("network app_one", after))
	s.run(0, "stack", "rm", "app")
	s.run(0, "service", "rm", "outside")
}

func testUnchangeable(s *session) {
	const file = `
services:
  web:
    image: web:1
    networks: [net]
    configs: [conf]
    secrets: [key]
    deploy: {mode: %[1]s}
networks: {net: {driver: %[2]s, internal: %[3]s, labels: {tier: '%[4]s'}}}
configs: {conf: {content: '%[5]s', labels: {of: '%[6]s'}}}
secrets: {key: {file: key, labels: {of: '%[7]s'}}}
`
	good := []any{"replicated", "overlay", "false", "one", "content", "me", "me"}
	with := func(i int, value string) string {
		values := append([]any{}, good...)
		values[i] = value
		return fmt.Sprintf(file, values...)
	}
	s.write("key", "a key")
	s.deploy(0, "app", with(0, "replicated"))
	s.refused(1, "app", with(0, "global"), "service app_web", "mode", "from replicated to global", "hint: ")
	s.refused(1, "app", with(1, "bridge"), "network app_net", `driver_config.name is "overlay", wanted "bridge"`, "hint: ")
	s.refused(1, "app", with(2, "true"), "network app_net", "internal is false, wanted true", "hint: ")
	s.says(s.deploy(0, "app", with(3, "two")).Out, "network app_net updated  ")

	// Changed data creates a new object, which gets the name, and the service is updated to use it.
	before := s.objects()
	out := s.deploy(0, "app", with(4, "other")).Out
	s.says(out, "config app_conf created  ", "config app_conf-", " updated  ", "service app_web updated  ")
	after := s.objects()
	s.wantUpdated(before, after, "service app_web")
	if a, b := before["config app_conf"], after["config app_conf"]; a.ID == b.ID || s.names[a.ID] != s.names[b.ID] {
		s.t.Errorf("the config was %v and is now %v", a, b)
	}
	s.write("key", "another key")
	s.says(s.deploy(0, "app", with(4, "other")).Out, "secret app_key created  ", "service app_web updated  ")
	s.write("key", "a key")
	if out := s.deploy(0, "app", with(0, "replicated")).Out; strings.Contains(out, "created") {
		s.t.Errorf("existing objects were created again: %s", out)
	}
	s.run(0, "stack", "rm", "app")
	s.deploy(0, "app", with(0, "replicated"))

	before = s.objects()
	s.says(s.deploy(0, "app", with(5, "you")).Out, "config app_conf updated  ")
	s.wantUpdated(before, s.objects(), "config app_conf")
	s.wantSame("new labels of a config", ofKind("service", before), ofKind("service", s.objects()))
	before = s.objects()
	s.says(s.deploy(0, "app", with(6, "you")).Out, "secret app_key updated  ")
	s.wantUpdated(before, s.objects(), "secret app_key")
	s.run(0, "stack", "rm", "app")
}

func testTakenNames(s *session) {
	const file = "services: {web: {image: 'web:1', networks: [net]}}\nnetworks: {net: {name: Common}}"
	s.deploy(0, "first", file)
	s.refused(6, "second", file, "network Common", "in use", "stack first")
	s.run(0, "service", "create", "--name", "APP_web", "guest:1")
	s.refused(6, "app", "services: {web: {image: 'web:1'}}", "service APP_web", "in use", "does not belong to a stack")
	s.run(0, "service", "rm", "app_WEB")
	s.run(0, "stack", "rm", "first")
}

// testEachManager deploys from the standard input through each manager in turn. Only one of them is the
// leader.
func testEachManager(s *session) {
	for i, m := range s.cluster.Members {
		s.socket = m.Endpoint()
		file := fmt.Sprintf("services: {web: {image: 'web:%d'}}\n", i)
		want := "service app_web updated  "
		if i == 0 {
			want = "service app_web created  "
		}
		s.says(s.input(0, file, "stack", "deploy", "-c", "-", "app").Out, want)
		s.unchanged("the same file on the standard input", func() {
			s.says(s.input(0, file, "stack", "deploy", "-c", "-", "app").Err, "nothing to change\n")
		})
		for _, other := range s.cluster.Members {
			s.socket = other.Endpoint()
			s.says(s.run(0, "stack", "services", "app").Out, fmt.Sprintf("web:%d", i))
		}
	}
	more := s.write("more.yml", "services: {web: {deploy: {replicas: 4}}}")
	s.input(0, "services: {web: {image: 'web:9'}}", "stack", "deploy", "-c", "-", "-c", more, "app")
	s.says(s.run(0, "stack", "services", "app").Out, "0/4        web:9")
	s.run(0, "stack", "rm", "app")
}

func testBadFiles(s *session) {
	s.refused(1, "app", "services: {web: {image: 'web:1', ports: ['99999:80']}}", "services.web.ports[0]", "99999")
	s.refused(1, "app", "services: {web: {image: 'web:1', ports: ['127.0.0.1:80:80']}}", "services.web.ports[0]", "only to everybody")
	s.refused(2, "app", "services: {web: {image: 'web${NO_SUCH_VARIABLE}'}}", "NO_SUCH_VARIABLE", "--yes=unset-variables")
	s.refused(1, "app", "services: {web: {imag: 'web:1'}}", "services.web", "imag")
	s.refused(1, "app", "services: {web: {image: 'web:1', secrets: [gone]}}", "services.web", "gone")
	s.refused(1, "app", "services: {web: {image: 'web:1', configs: [c]}}\nconfigs: {c: {file: gone.conf}}",
		"configs.c.file", "gone.conf")
	s.refused(1, "app", "services: {web: {image: 'web:1', dns: [nobody]}}", "services.web.dns[0]", "nobody")
	s.refused(1, "app.1", "services: {web: {image: 'web:1'}}", "app.1")
	s.refused(1, "app", "networks: {own: {}}", "services: is empty", "hint: to remove the stack: ctl stack rm app")
	s.run(2, "stack", "deploy", "app")
	s.run(2, "stack", "deploy", "-c", s.write("ok.yml", "services: {web: {image: 'web:1'}}"))
}

func testDroppedKeys(s *session) {
	r := s.deploy(0, "app", `
version: "3.9"
x-note: kept to oneself
services:
  web:
    image: web
    build: .
    container_name: web
    depends_on: [db]
    expose: [80]
  db: {image: 'db:1', privileged: true}
networks: {idle: {}}
`)
	s.says(r.Err,
		"warning: services.web.build: not supported, ignored",
		"warning: services.web.container_name: not supported, ignored",
		"warning: services.web.expose: not supported, ignored",
		"warning: services.db.privileged: not supported, ignored",
		"warning: networks.idle: ignored",
	)
	if n := strings.Count(r.Err, "warning: "); n != 5 {
		s.t.Errorf("%d lines of warnings, want 5:\n%s", n, r.Err)
	}
	s.run(0, "stack", "rm", "app")
}

// testPortsChangeHands moves a port from one service to another in one deployment.
func testPortsChangeHands(s *session) {
	const file = `
services:
  a: {image: 'a:1', ports: ['%d:80']}
  b: {image: 'b:1', ports: ['%d:80']}
`
	s.deploy(0, "app", fmt.Sprintf(file, 8001, 8002))
	s.deploy(0, "app", fmt.Sprintf(file, 8002, 8003))
	s.says(s.run(0, "stack", "services", "app").Out, "*:8002->80/tcp", "*:8003->80/tcp")
	s.deploy(0, "app", "services: {c: {image: 'c:1', ports: ['8002:80']}}")
	s.says(s.run(0, "stack", "services", "app").Out, "app_c", "*:8002->80/tcp")
	s.run(0, "stack", "rm", "app")
}

// testChangedByHand changes a stack's objects directly. The next deployment must restore them.
func testChangedByHand(s *session) {
	const file = `
services:
  a: {image: 'a:1', deploy: {replicas: 2}}
  b: {image: 'b:1'}
`
	s.deploy(0, "app", file)
	before := s.objects()
	s.run(0, "service", "scale", "app_a=7")
	s.run(0, "service", "rm", "app_b")
	out := s.deploy(0, "app", file).Out
	s.says(out, "service app_a updated  ", "service app_b created  ")
	if strings.Contains(out, "network") {
		s.t.Errorf("the network was changed, too: %s", out)
	}
	s.wantUpdated(before, s.objects(), "service app_a")
	s.says(s.run(0, "stack", "services", "app").Out, "0/2        a:1")

	s.run(0, "service", "update", "--force", "app_b")
	s.unchanged("a deployment after a forced update", func() { s.deploy(0, "app", file) })
	s.run(0, "stack", "rm", "app")
}
